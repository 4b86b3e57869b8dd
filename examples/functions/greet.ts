import { createHandler } from 'lanekeeper/aws';
import { greet } from '../jobs.ts';

export const handler = createHandler(greet);
