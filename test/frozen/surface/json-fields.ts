// Collects the fields of the JSON that other programs read, from the JSON that lanekeeper really writes.

import type { Context, SQSEvent } from 'aws-lambda';
import { type Definition, defineConsumer, defineJob, hours, minutes, permanent } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { emptyJob } from './empty.ts';
import { startIncident } from './incident.ts';
import { fact } from './surface-file.ts';

export async function collectCommandJson(): Promise<string[]> {
  const { run } = await startIncident();
  const read = async (line: string) => {
    const { stdout, stderr } = await run(`${line} --json`);
    return JSON.parse(stdout || stderr);
  };
  const letter = await read('dead-letters list orders');
  const { status } = await read('jobs show invoice inv-1');
  return [
    ...listFields('jobs list', await read('jobs list invoice')),
    ...listFields('dead-letters list', letter),
    ...listFields(
      'dead-letters list --id',
      await read(`dead-letters list orders --id ${letter.id}`),
    ),
    ...listFields('outbox list', await read('outbox list')),
    ...listFields('an error', await read('jobs show invoice missing')),
    // The starter's test for LocalStack reads this field. The command's other fields are not promised.
    ...listFields('jobs show', { status }),
  ];
}

/** Runs a job to each of its three ends, and reads the messages that reach the job's queue and a consumer's queue. */
export async function collectMessageJson(): Promise<string[]> {
  const invoice = defineJob({
    ...emptyJob,
    name: 'invoice',
    async run(job) {
      if (job.key === 'failed') throw permanent('declined', 'declined', { facts: {} });
      if (job.key === 'cancelled') await job.sleep('wait', hours(1));
      const file = await job.writeFile('invoice.txt', 'paid', { contentType: 'text/plain' });
      return job.complete({
        output: 'paid',
        ...(job.key === 'file' ? { file } : { files: { copy: file } }),
      });
    },
  });
  const mailer = defineConsumer({ name: 'mailer', events: invoice, handle: async () => {} });
  const bodies: { readonly type: string }[] = [];
  const wrap = (definition: Definition) => {
    const handler = createHandler(definition);
    return (event: SQSEvent, context: Context) => {
      bodies.push(...event.Records.map(({ body }) => JSON.parse(body)));
      return handler(event, context);
    };
  };
  await using local = await startLocal({ jobs: [invoice], consumers: [mailer], wrap });

  for (const key of ['file', 'files', 'failed', 'cancelled'])
    await local.jobs.submit(invoice, { key, input: null });
  await local.clock.advance(minutes(1));
  await local.jobs.cancel(invoice, 'cancelled', { reason: 'ordered twice' });
  await local.runUntilIdle();

  return bodies.flatMap((body) => listFields(body.type, body));
}

/** Returns the name and the JSON type of each field. A nested object is an owner of its own. */
export function listFields(owner: string, json: object): string[] {
  return Object.entries(json).flatMap(([name, value]) => {
    if (typeof value === 'object' && value !== null)
      return [fact(owner, `${name} (object)`), ...listFields(`${owner} ${name}`, value)];
    return fact(owner, `${name} (${value === null ? 'null' : typeof value})`);
  });
}
