import { defineConsumer, defineJob, defineQueue, minutes, permanent, seconds } from 'lanekeeper';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createCli } from '../../support/cli.ts';
import { recordDefaultLog } from '../../support/default-log.ts';
import { startLocalSource } from '../../support/local-source.ts';

const invoice = defineJob({ name: 'invoice', input: z.null(), run: async () => {} });
const handle = () => Promise.reject(permanent('no-address', 'it is missing'));

/** Finishes the job `inv-7`, whose consumer then fails. */
async function startFailingConsumer(poison: 'block' | 'dead-letter') {
  const { lines, observe } = recordDefaultLog();
  const mail = defineConsumer({ name: 'mail', events: invoice, poison, handle });
  const { local, source } = startLocalSource({ jobs: [invoice], consumers: [mail], observe });
  await local.jobs.submit(invoice, { key: 'inv-7', input: null });
  await local.clock.advance(minutes(1));
  const cli = createCli(source);
  const print = async (command: string) => (await cli(command)).stdout;
  return { lines, print, [Symbol.asyncDispose]: () => local[Symbol.asyncDispose]() };
}

describe("the key of a consumer's job", () => {
  it('is in the log and in status while its event fails', async () => {
    await using shop = await startFailingConsumer('block');

    const { failures } = JSON.parse(await shop.print('status mail --json'));

    expect(shop.lines[0]).toMatchObject({ kind: 'message-failed', key: 'inv-7' });
    expect(await shop.print('status')).toContain(
      'Its first message is about the job "inv-7", and has failed once',
    );
    expect(await shop.print('status mail')).toMatch(
      /^GROUP +KEY +ERROR.*\n\S+ +inv-7 +no-address/m,
    );
    expect(failures.messages.value).toMatchObject([{ name: 'mail', key: 'inv-7' }]);
  });

  it('is in the log and in the list of dead letters', async () => {
    await using shop = await startFailingConsumer('dead-letter');

    expect(shop.lines).toMatchObject([{ kind: 'message-dead-lettered', key: 'inv-7' }]);
    expect(await shop.print('dead-letters list mail')).toMatch(/^GROUP +KEY +ID.*\n\S+ +inv-7 /);
    expect(JSON.parse(await shop.print('dead-letters list mail --json'))).toMatchObject({
      key: 'inv-7',
    });
  });

  const event = { specversion: '1.0', source: '/lanekeeper/invoice', key: 'inv-7' };

  it.each([
    ['is found behind SNS', { Type: 'Notification', Message: JSON.stringify(event) }, 'inv-7'],
    ['is found behind EventBridge', { 'detail-type': 'invoice.succeeded', detail: event }, 'inv-7'],
    ["is not taken from another sender's event", { ...event, source: '/vault' }, undefined],
    ['is left out if no job can have it', { ...event, key: 'k'.repeat(5_000) }, undefined],
    ['is left out if the body is not JSON', { Type: 'Notification', Message: '{' }, undefined],
  ])('%s', async (_, body, key) => {
    const queue = defineQueue({ name: 'mail', schema: z.unknown(), handle });
    await using local = startLocalSource({ queues: [queue] }).local;

    await local.queue(queue).send(body, { group: 'a' });
    await local.clock.advance(seconds(1));

    expect(local.telemetry('message-dead-lettered').map((line) => line.key)).toEqual([key]);
  });
});
