import { defineJob } from 'lanekeeper';
import * as v from 'valibot';

/** It has nothing to do with the database. */
export const greet = defineJob({ name: 'greet', input: v.null(), async run() {} });
