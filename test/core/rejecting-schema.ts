// Usage: rejecting-schema.ts STORY
// Uses a Zod schema whose asynchronous transform rejects, and prints the result. An unhandled rejection ends the process.

import * as z from 'zod';
import { defineJob, defineQueue, defineTable } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const Note = z
  .object({ id: z.string(), keyVersion: z.int().default(1) })
  .transform(async (note) => {
    if (note.keyVersion !== 1) throw new Error('there is no such key');
    return { ...note, text: 'decrypted' };
  });
const good = { id: 'good' };
const bad = { id: 'bad', keyVersion: 2 };

const table = defineTable({ name: 'notes', item: Note, partitionKey: 'id' });
const queue = defineQueue({ name: 'notes', schema: Note, uses: [table], async handle() {} });
const job = defineJob({ name: 'note', input: Note, async run() {} });
await using local = await startLocal({ queues: [queue], jobs: [job] });

const stories: Record<string, () => Promise<unknown>> = {
  async 'a bad message'() {
    for (const note of [bad, good]) await local.queue(queue).send(note, { group: note.id });
    await local.runUntilIdle();
    return {
      done: local.telemetry('message-done').map(({ groupId }) => groupId),
      dead: local
        .queue(queue)
        .deadLetters()
        .map(({ group }) => group),
    };
  },
  'a bad input': () => local.jobs.submit(job, { key: 'a', input: bad }).catch(String),
  async 'a valid put'() {
    await local.tables.commit([{ put: table, item: good }]);
    return local.row('notes', good);
  },
};

process.stdout.write(JSON.stringify(await stories[String(process.argv[2])]?.()));
