import { onAws } from '../../aws/on-aws.ts';
import { sweepHandler } from '../../jobs/maintenance/sweeper.ts';

export const handler = sweepHandler(onAws());
