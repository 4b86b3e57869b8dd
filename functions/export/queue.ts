// An export begins here. This queue submits a job for each message, job.ts writes the job's file, and catalogue.ts
// gets the event that the job has ended.

import { defineQueue } from 'lanekeeper';
import * as v from 'valibot';
import { exportInput } from './input.ts';
import { exportJob } from './job.ts';

/**
 * The prefix of the key and the group of every job of this queue. All senders share it. Each caller of api.ts has
 * another prefix, so a sender can't take a caller's keys or block its groups.
 */
export const queuePrefix = 'queue:';

/** Takes messages such as `{"key":"cars-1","input":{"dataset":"cars.json"}}`. */
export const requests = defineQueue({
  name: 'requests',
  schema: v.strictObject({
    key: v.pipe(v.string(), v.nonEmpty(), v.maxLength(80)),
    input: exportInput,
  }),
  uses: [exportJob],
  async handle({ body: { key, input }, groupId }, { jobs }) {
    // A repeated key starts no second job. If it comes with another input or group, its message is dead-lettered.
    await jobs.submit(exportJob, {
      key: queuePrefix + key,
      // The messages of a group arrive in order, so their exports run in that order.
      input: { ...input, groupId: queuePrefix + groupId },
    });
  },
});
