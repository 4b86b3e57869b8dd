// With so many jobs, the lists of their names and queues move into the bucket.

import * as v from 'valibot';
import { defineJob } from '../../../../lib/index.ts';

export const [a, b, c, d, e, f, g, h] = [...'abcdefgh'].map((letter) =>
  defineJob({
    name: `chore-${letter}`,
    input: v.null(),
    sharedQueue: 'chores',
    run: async () => {},
  }),
);
