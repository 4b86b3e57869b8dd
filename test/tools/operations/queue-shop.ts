import * as z from 'zod';
import { seconds } from '../../../lib/core/time.ts';
import { defineJob, defineQueue, permanent } from '../../../lib/index.ts';
import type { Alert } from '../../../lib/tools/operations/alert.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { startLocalSource } from '../../support/local-source.ts';

export const report = defineJob({
  name: 'report',
  input: z.object({}),
  schedules: { nightly: { cron: '30 0 * * *', input: {} } },
  run: async (job) => job.complete({}),
});

/** Starts a job, and two queues that fail for the bodies in `bad`. */
export function startShop() {
  const bad = new Set<string>();
  const runs: string[] = [];
  const define = (name: string) =>
    defineQueue({
      name,
      schema: z.string(),
      async handle({ body }) {
        runs.push(body);
        if (bad.has(body)) throw permanent('bad', `secret ${body} is bad`);
      },
    });
  const config = {
    jobs: [report],
    queues: [define('webhooks'), define('mails')],
  };
  const { local, parts, source: ofDev, dev } = startLocalSource(config);
  const source: Source = {
    ...ofDev,
    kind: 'deployment',
    name: 'shop',
    checks: undefined,
    program: 'lanekeeper',
    commandOptions: ['--stack', 'shop'],
  };
  const work = () => local.clock.advance(seconds(1));
  /** The first letter of a body is its group. */
  async function send(queue: string, ...bodies: readonly string[]) {
    for (const body of bodies)
      await local.queue(`${queue}.fifo`).send(body, { group: body.charAt(0) });
    await work();
  }
  async function fail(queue: string, ...bodies: readonly string[]) {
    for (const body of bodies) bad.add(body);
    await send(queue, ...bodies);
  }
  const dispose = () => local[Symbol.asyncDispose]();
  return {
    local,
    parts,
    source,
    memory: dev.memory,
    bad,
    runs,
    work,
    send,
    fail,
    [Symbol.asyncDispose]: dispose,
  };
}

/** Queues in memory never share a dead-letter queue. With this source, SQS has moved `bodies` from `refunds.fifo`. */
export function shareDeadLetterQueue(source: Source, ...bodies: readonly string[]): Source {
  async function receive(queue: string) {
    const records = await source.queues.receive(queue);
    for (const { body, attributes } of records)
      if (bodies.includes(JSON.parse(body)))
        attributes.DeadLetterQueueSourceArn = 'arn:aws:sqs:local:000000000000:refunds.fifo';
    return records;
  }
  return { ...source, queues: { ...source.queues, receive } };
}

export const listTitles = (alerts: readonly Alert[]) =>
  alerts.map(({ title }) => formatText(title));
