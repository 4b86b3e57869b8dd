import { runInNewContext } from 'node:vm';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { toLogEntry } from '../../../lib/core/telemetry/index.ts';
import {
  type Attempt,
  defineConsumer,
  defineJob,
  fifoHandler,
  minutes,
  permanent,
  type TelemetryEvent,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { contextWithoutDeadline, sqsRecord } from '../../support/sqs-events.ts';

function readMissingField(): never {
  return (undefined as unknown as { total: never }).total;
}
const frameOfBug = /^TypeError\n +at .*readMissingField .*stacks\.test\.ts:\d+:\d+/m;
const getStack = (event: TelemetryEvent | undefined) => event && toLogEntry(event)?.['stack'];

async function logErrorOf(handle: () => Promise<void>) {
  const events: TelemetryEvent[] = [];
  const handler = fifoHandler({ parse: String, handle, observe: (event) => events.push(event) });
  await handler({ Records: [sqsRecord('A1')] }, contextWithoutDeadline);
  return events.map(toLogEntry)[0];
}

describe('the log of an unexpected error', () => {
  it('has the file and line in a queue handler', async () => {
    expect(await logErrorOf(async () => readMissingField())).toMatchObject({
      stack: expect.stringMatching(frameOfBug),
    });
  });

  it.each<[string, (job: Attempt<string>) => unknown, object?]>([
    ['a job', readMissingField],
    [
      'a job whose classify replaces it',
      readMissingField,
      { classify: () => permanent('bug', '') },
    ],
  ])('has the file and line in %s', async (_, run, retry = {}) => {
    const job = defineJob({
      name: 'work',
      input: v.string(),
      retry: { maxAttempts: 1, ...retry },
      async run(attempt) {
        await run(attempt);
      },
    });
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.runUntilIdle();

    expect(getStack(local.telemetry('job-failed')[0])).toMatch(frameOfBug);
  });

  it('has the file and line in the last try of a step, even if the job catches the error', async () => {
    const job = defineJob({
      name: 'work',
      input: v.string(),
      retry: { maxAttempts: 1 },
      async run({ step }) {
        await step('read', async (): Promise<void> => readMissingField()).catch(() => {});
      },
    });
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.runUntilIdle();

    expect(getStack(local.telemetry('step-failed')[0])).toMatch(frameOfBug);
  });

  it("has the file and line in the worker's schema", async () => {
    let checks = 0;
    const check = v.transform((text: string) => (++checks === 2 ? readMissingField() : text));
    const input = v.pipe(v.string(), check);
    const job = defineJob({ name: 'work', input, run: async () => {} });
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.clock.advance(minutes(5));

    expect(getStack(local.telemetry('attempt-failed')[0])).toMatch(frameOfBug);
  });

  it('has the file and line in a consumer, also when it becomes a dead letter', async () => {
    const job = defineJob({ name: 'work', input: v.string(), run: async () => {} });
    const handle = async () => readMissingField();
    const mail = defineConsumer({ name: 'mail', events: job, handle });
    await using local = await startLocal({ jobs: [job], consumers: [mail] });

    await local.jobs.submit(job, { key: 'a', input: '' });
    await local.runUntilIdle();

    expect(getStack(local.telemetry('message-dead-lettered')[0])).toMatch(frameOfBug);
  });

  it('has the name, code and frames of each cause, but not its message or fields', async () => {
    const cause = Object.assign(new RangeError('secret'), { code: '22P02', detail: 'secret' });
    const error = new Error('no order', { cause: new AggregateError([cause], 'secret') });

    const entry = await logErrorOf(() => Promise.reject(error));

    expect(entry?.['stack']).toMatch(/\nCaused by: RangeError \(22P02\)\n +at .*stacks\.test\.ts/);
    expect(JSON.stringify(entry)).not.toContain('secret');
  });

  it.each<[string, () => unknown]>([
    ['looks like a frame', () => new Error('bad\n    at secret (a.ts:1:1)')],
    [
      'was replaced',
      () => Object.assign(withStack(new Error('a\n    at secret')), { message: 'b' }),
    ],
    ['is no Error', () => 'secret'],
    ['throws when it is read', () => new Proxy({}, { get: readMissingField })],
  ])('leaves out the text of a cause that %s', async (_, createCause) => {
    const failure = permanent('bad', 'the order is bad', { cause: createCause() });

    const entry = await logErrorOf(() => Promise.reject(failure));

    expect(entry).toMatchObject({ kind: 'message-failed' });
    expect(JSON.stringify(entry)).not.toContain('secret');
  });

  it('has the file and line of an error that `using` has suppressed', async () => {
    const entry = await logErrorOf(async () => {
      using _ = { [Symbol.dispose]: () => void JSON.parse('') };
      readMissingField();
    });

    expect(entry?.['stack']).toMatch(/Caused by: TypeError\n +at .*readMissingField /);
  });

  it.each<[string, () => unknown, string]>([
    ['comes from another realm', () => runInNewContext('new RangeError("far")'), 'RangeError: far'],
    ['has no message', () => Object.assign(new Error(), { message: undefined }), 'Error: '],
  ])('has the name and stack of an error that %s', async (_, createError, message) => {
    expect(await logErrorOf(() => Promise.reject(createError()))).toMatchObject({
      message,
      stack: expect.stringContaining('stacks.test.ts'),
    });
  });

  it('leaves out the parameters that Drizzle adds to its message', async () => {
    const error = new Error('Failed query: select $1\nparams: secret');

    expect(await logErrorOf(() => Promise.reject(error))).toMatchObject({
      message: 'Error: Failed query: select $1',
    });
  });

  it('has no stack if the code has thrown a failure on purpose', async () => {
    const entry = await logErrorOf(() => Promise.reject(permanent('declined', 'no money')));

    expect(entry).not.toHaveProperty('stack');
  });
});

/** V8 may put off writing the stack until it is first read. */
const withStack = (error: Error) => Object.assign(error, { stack: error.stack });
