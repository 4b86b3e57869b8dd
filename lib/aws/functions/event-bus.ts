import { eventBusHandler } from '../../queues/consumers/event-bus.ts';
import { onAws } from '../on-aws.ts';

export const handler = eventBusHandler(onAws());
