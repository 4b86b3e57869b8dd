import { timerHandler } from '../../jobs/outbox/timer-handler.ts';
import { onAws } from '../on-aws.ts';

export const handler = timerHandler(onAws());
