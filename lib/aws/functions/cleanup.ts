import { sweepHandler } from '../../jobs/maintenance/sweeper.ts';
import { onAws } from '../on-aws.ts';

export const handler = sweepHandler(onAws());
