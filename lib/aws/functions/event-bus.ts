import { onAws } from '../../aws/on-aws.ts';
import { eventBusHandler } from '../../consumers/event-bus.ts';

export const handler = eventBusHandler(onAws());
