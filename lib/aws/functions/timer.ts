import { onAws } from '../../aws/on-aws.ts';
import { timerHandler } from '../../timer/timer-handler.ts';

export const handler = timerHandler(onAws());
