// Jobs that only make the config larger. They share a queue, so they add no resources.

import { defineJob } from 'lanekeeper';
import { emptyJob } from '../empty.ts';

export const padding = Array.from({ length: 22 }, (_, i) =>
  defineJob({ ...emptyJob, name: `small-${i}`, sharedQueue: 'small-jobs' }),
);

// lanekeeper requires each definition to be exported on its own.
export const [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v] = padding;
