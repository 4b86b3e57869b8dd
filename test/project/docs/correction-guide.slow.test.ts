// Follows "Correct a queue's messages in order" in the guide "Keep a customer's jobs in order".

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hours, type Job, type Queue, seconds } from '../../../lib/index.ts';
import { LambdaFunction } from '../../../lib/local/compute/lambda-function.ts';
import { createSqsRecord } from '../../../lib/local/sqs/queue-messages.ts';
import { planQueue } from '../../../lib/plan/topology.ts';
import { runCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { applyEdit, type Edit, loadExample, serve } from './examples.ts';

const page = readFileSync('docs/guides/keep-jobs-in-order.md', 'utf8');
const [, retryCommand = ''] = /lanekeeper (jobs retry book .*) --stack shop/.exec(page) ?? [];

const createText = (id: string) => JSON.stringify({ id, cents: 100 });

const notJson = 'id=ada-2&cents=100';

/** SQS accepts up to 1 MiB. Each quote takes two bytes in the job's input, which is the worst case. */
const largestText = '"'.repeat(1024 * 1024);

describe.each([
  ["text that isn't JSON", notJson],
  ['JSON that fails validation', '{"id":"ada-2","cents":"100"}'],
  ['malformed text of the largest size that SQS accepts', largestText],
])('a message with %s', (_kind, text) => {
  it('blocks its own group, while other groups run', async () => {
    const { local, book, bookings, malformed, listBooked } = await blockAda(text);

    expect(await local.jobs.get(book, malformed.messageId)).toMatchObject({ status: 'failed' });
    expect([listBooked('ada'), listBooked('bob')]).toEqual([['ada-1'], ['bob-1']]);
    expect(local.queue(bookings).deadLetters()).toEqual([]);
  });

  it('is shown to the operator, with the key of its job', async () => {
    const { lanekeeper, malformed } = await blockAda(text);

    const group = await lanekeeper('groups show book ada');
    const job = await lanekeeper(`jobs show book ${malformed.messageId} --data --json`);

    expect(group).toContain(malformed.messageId);
    expect(job.includes(JSON.stringify(text))).toBe(true);
  });

  it('runs in its original place after a retry with a corrected input', async () => {
    const { correct, malformed, listBooked } = await blockAda(text);

    await correct(malformed.messageId, createText('ada-2'));

    expect(listBooked('ada')).toEqual(['ada-1', 'ada-2', 'ada-3', 'ada-4']);
  });

  it('does no harm if SQS delivers it again, before or after the correction', async () => {
    const { correct, deliverAgain, malformed, send, listBooked, local } = await blockAda(text);

    expect(await deliverAgain(malformed)).toEqual({ batchItemFailures: [] });
    await correct(malformed.messageId, createText('ada-2'));
    expect(await deliverAgain(malformed)).toEqual({ batchItemFailures: [] });
    send('ada', createText('ada-5'));
    await local.clock.advance(hours(1));

    expect(listBooked('ada')).toEqual(['ada-1', 'ada-2', 'ada-3', 'ada-4', 'ada-5']);
  });
});

it('keeps the group blocked if the correction is malformed too', async () => {
  const { correct, malformed, listBooked } = await blockAda(notJson);

  await correct(malformed.messageId, '{"id":"ada-2"}');
  expect(listBooked('ada')).toEqual(['ada-1']);

  await correct(malformed.messageId, createText('ada-2'));
  expect(listBooked('ada')).toEqual(['ada-1', 'ada-2', 'ada-3', 'ada-4']);
});

it("needs an operator immediately, and keeps the text out of the job's error", async () => {
  const { local, send, source, lanekeeper } = startBookings();
  const { messageId } = send('ada', 'Jane Doe');
  await local.clock.advance(seconds(1));

  const { stdout } = await runCli(['status'], { source });

  expect(stdout).toContain('Group ada of book has been blocked');
  expect(await lanekeeper(`jobs show book ${messageId}`)).not.toContain('Jane');
});

it('repeats the idempotency key if the sender sends a booking again', async () => {
  const { local, send, requests } = startBookings();

  send('ada', createText('ada-1'));
  send('ada', createText('ada-1'));
  await local.clock.advance(hours(1));

  expect(requests.map(({ idempotencyKey }) => idempotencyKey)).toEqual(['ada-1', 'ada-1']);
});

it.each<[string, Edit]>([
  ['the queue', ['(text) => text', '(text) => (JSON.parse(text), text)']],
  ["the job's schema", ['text: z.string()', "text: z.string().startsWith('{')"]],
])('against the advice: has no job to correct if %s refuses the text', async (_who, edit) => {
  const { local, book, malformed, listBooked } = await blockAda(notJson, edit);

  expect(await local.jobs.get(book, malformed.messageId)).toBeUndefined();
  // The queue's `poison: 'block'` still keeps the later messages from overtaking.
  expect(listBooked('ada')).toEqual(['ada-1']);
});

/** Sends four messages for Ada, of which the second has this text, and one message for Bob. */
async function blockAda(text: string, ...edits: readonly Edit[]) {
  const shop = startBookings(edits);
  const { send, local } = shop;
  send('ada', createText('ada-1'));
  const malformed = send('ada', text);
  // End the batch here. lanekeeper records a message that has successors in its batch, and would then skip a repeated
  // delivery without running the page's handler.
  await local.clock.advance(hours(1));
  send('ada', createText('ada-3'));
  send('ada', createText('ada-4'));
  send('bob', createText('bob-1'));
  await local.clock.advance(hours(1));
  return { ...shop, malformed };
}

function startBookings(edits: readonly Edit[] = []) {
  const { book, bookings } = loadExample<{ book: Job; bookings: Queue }>('bookings.ts', { edits });
  const { local, parts, source } = startLocalSource({ jobs: [book], queues: [bookings] });
  onTestFinished(() => local[Symbol.asyncDispose]());
  const cwd = createProject(book);
  const worker = parts.queueWorkers.get(planQueue(bookings).localName);
  assert(worker?.lambda instanceof LambdaFunction);
  const { queue, lambda } = worker;

  const requests: { id: string; idempotencyKey: string | null }[] = [];
  serve(async (_url, init) => {
    const { id } = JSON.parse(String(init?.body));
    requests.push({ id, idempotencyKey: new Headers(init?.headers).get('idempotency-key') });
    return Response.json({ id });
  });
  const listBooked = (group: string) =>
    requests.map(({ id }) => id).filter((id) => id.startsWith(group));

  /** Sends raw text, which `local.queue(…).send` can't do. Returns the record of a second delivery. */
  function send(group: string, body: string) {
    const { messageId } = queue.send({ group, body, dedupId: parts.random.ulid() });
    const message = queue.peek(messageId);
    assert(message);
    return createSqsRecord({ ...message, receiveCount: 2 }, queue.arn, queue.isFifo);
  }

  const deliverAgain = (record: ReturnType<typeof send>) => lambda.invoke({ Records: [record] });

  async function lanekeeper(line: string): Promise<string> {
    const settings = { source, cwd, ask: async () => 'y' };
    const { code, stdout, stderr } = await runCli(line.split(' '), settings);
    if (code !== 0) throw new Error(`lanekeeper ${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Runs the page's command for one of Ada's jobs. */
  async function correct(key: string, text: string): Promise<void> {
    writeFileSync(join(cwd, 'fixed.json'), JSON.stringify({ group: 'ada', text }));
    await lanekeeper(applyEdit(retryCommand, ['KEY', key]));
    await local.clock.advance(hours(1));
  }

  return {
    local,
    source,
    book,
    bookings,
    requests,
    listBooked,
    send,
    deliverAgain,
    lanekeeper,
    correct,
  };
}

/** Creates a folder whose config has the page's job, because `jobs retry --input` loads the job's schema from there. */
function createProject(book: Job): string {
  const folder = mkdtempSync(join(tmpdir(), 'bookings-'));
  writeFileSync(
    join(folder, 'lanekeeper.config.ts'),
    'export default { jobs: [globalThis.book] };',
  );
  vi.stubGlobal('book', book);
  onTestFinished(() => {
    vi.unstubAllGlobals();
    rmSync(folder, { recursive: true });
  });
  return folder;
}
