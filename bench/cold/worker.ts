import { createHandler } from 'lanekeeper/aws';
import { greet } from './job.ts';

export const handler = createHandler(greet);
