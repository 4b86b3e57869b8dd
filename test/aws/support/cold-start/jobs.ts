import { defineJob, permanent } from 'lanekeeper';
import * as v from 'valibot';

export const plain = defineJob({
  name: 'plain',
  input: v.null(),
  run: (job) => job.step('count', () => 1),
});

export const failing = defineJob({
  name: 'failing',
  input: v.boolean(),
  async run({ input: isPermanent }) {
    throw isPermanent ? permanent('declined', 'the bank said no') : new Error('the bank is down');
  },
});

export const parent = defineJob({
  name: 'parent',
  input: v.null(),
  uses: [plain],
  run: (job) => job.submit('start', plain, { input: null }),
});

export const limited = defineJob({
  name: 'limited',
  input: v.null(),
  limit: { concurrency: 1 },
  async run() {},
});

export const grouped = defineJob({
  name: 'grouped',
  input: v.null(),
  group: () => 'all',
  async run() {},
});

export const writer = defineJob({
  name: 'writer',
  input: v.null(),
  async run(job) {
    return job.complete({ file: await job.writeFile('a.txt', 'a', { contentType: 'text/plain' }) });
  },
});
