import type { Context, DynamoDBStreamEvent } from 'aws-lambda';
import { it } from 'vitest';
import { z } from 'zod';
import { createHandler } from '../../../lib/aws/index.ts';
import { type Backend, createJobs, defineConsumer, defineJob, defineQueue, deltaProjection, type Failure, fifoHandler, permanent, type QueueContext, seconds, snapshotProjection, streamHandler, transient } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

declare const retryLater: QueueContext['retryLater'];

declare const backend: Backend;
declare const failure: Failure;
declare const stream: DynamoDBStreamEvent;
declare const context: Context;
declare const createBackend: () => Backend;
const Order = z.object({ id: z.string() });
const shipJob = defineJob({
  name: 'ship',
  input: Order,
  async run(job) {
    if (!job.input.id) throw permanent('no-id', 'an id');
    return { parcels: 1 };
  },
});
const jobs = createJobs(backend);

// None of these statements may compile. The type check fails as soon as one does.
it('rejects durations without a unit', () => {
  // @ts-expect-error a bare number has no unit
  fifoHandler({ schema: Order, margin: 2000, async handle() { } });
  // @ts-expect-error arithmetic loses the unit
  retryLater({ after: seconds(5) * 2 });
  // @ts-expect-error an Instant is not a Duration
  retryLater({ after: backend.clock.now() });
  // @ts-expect-error a number of milliseconds
  transient('busy', 'too many requests', { retryAfter: 800 });
});

it('rejects wrong ways to parse and read bodies', () => {
  // @ts-expect-error schema and parser together
  fifoHandler({ schema: Order, parse: (text: string) => ({ id: text }), async handle() { } });
  // @ts-expect-error neither schema nor parser
  fifoHandler({ async handle() { } });
  // @ts-expect-error unwrap works only with a schema
  fifoHandler({ parse: (text) => text, unwrap: 'sns', async handle() { } });
  // @ts-expect-error a misspelt field of the body
  fifoHandler({ schema: Order, async handle(order) { return order.body.idd ? undefined : undefined; } });
});

it('rejects missing and wrong answers', () => {
  // @ts-expect-error a handler that does not wait for its work
  fifoHandler({ schema: Order, handle() {} });
  // @ts-expect-error promises that nobody awaits
  fifoHandler({ schema: Order, handle: async () => [fetch('https://example.com')] });
  // @ts-expect-error false in place of an error
  fifoHandler({ schema: Order, handle: async () => (await fetch('https://example.com')).ok });
  // @ts-expect-error an error that is not thrown
  fifoHandler({ schema: Order, handle: async () => new Error('no') });
  // @ts-expect-error rows in place of one result per message
  fifoHandler({ schema: Order, handleBatch: async () => [{ id: 'a' }] });
  // @ts-expect-error done without calling it
  defineQueue({ name: 'q', schema: Order, async handle(_, { done }) { return done; } });
  // @ts-expect-error the response of the handler before its migration
  fifoHandler({ schema: Order, async handle() { return { batchItemFailures: [] }; } });
  // @ts-expect-error a handler must return a promise
  fifoHandler({ schema: Order, handle() { } });
  // @ts-expect-error retryLater needs a backend
  fifoHandler({ schema: Order, async handle(_, { retryLater }) { return retryLater({ after: seconds(5) }); } });
  // @ts-expect-error a message has no job to complete
  fifoHandler({ schema: Order, async handle(_, context) { context.complete({}); } });
});

it('rejects completions without an attempt, and data that is not JSON', () => {
  // @ts-expect-error only the job's own code can complete it
  jobs.complete(shipJob, 'key', { rows: 1 });
  // @ts-expect-error a candidate can't be forged
  defineJob({ name: 'x', input: Order, run: async (job) => job.complete({ file: { key: 'results/mine', size: 1, checksum: '' } }) });
  // @ts-expect-error only a worker can run a job
  shipJob.run({ id: 'x', input: { id: '1' } });
  // @ts-expect-error a Date in the output does not survive JSON
  defineJob({ name: 'x', input: Order, run: async (job) => job.complete({ output: { at: new Date() } }) });
  // @ts-expect-error a Date in the input does not survive JSON
  defineJob({ name: 'x', input: z.object({ at: z.date() }), async run() {} });
});

it('rejects wrong uses of the job client', () => {
  // @ts-expect-error the job key is required
  void jobs.submit(shipJob, { input: { id: '1' } });
  // @ts-expect-error input of another shape
  void jobs.submit(shipJob, { key: 'i', input: { id: 1 } });
  // @ts-expect-error a job by its name alone has no types
  void jobs.submit('ship', { key: 'i', input: { id: '1' } });
  // @ts-expect-error a refusal has no job: narrow first
  void jobs.submit(shipJob, { key: 'i', input: { id: '1' } }).then((submitted) => submitted.job.id);
  // @ts-expect-error data exists only once it succeeded
  void jobs.get(shipJob, 'i').then((job) => job?.data.parcels);
  // @ts-expect-error a failure is read-only
  failure.code = 'other';
});

it('rejects wrong arguments of handlers', () => {
  // @ts-expect-error only a definition has a backend
  fifoHandler({ schema: Order, async handle() { } }, backend);
  // @ts-expect-error retry settings need defineQueue
  fifoHandler({ schema: Order, retry: { maxAttempts: 3 }, async handle() { } });
  // @ts-expect-error maxAttempts belongs in retry
  defineJob({ name: 'a', input: Order, maxAttempts: 3, run: async () => {} });
  // @ts-expect-error retry is a setting of the job
  createHandler(shipJob, backend, { retry: {} });
  // @ts-expect-error a job must come from defineJob
  createHandler({ name: 'ship', timeout: shipJob.timeout }, backend);
  // @ts-expect-error the function must be called
  createHandler(shipJob, createBackend);
  // @ts-expect-error a worker reads a queue, not a table's stream
  void createHandler(shipJob, backend)(stream, context);
});

it('rejects wrong uses of the local environment', async () => {
  const handler = fifoHandler({ schema: Order, async handle() { } });
  await using real = await startLocal({ jobs: [shipJob], clock: 'real', handlers: { 'orders.fifo': handler } });
  // @ts-expect-error a real clock can't be moved
  await real.clock.advance(seconds(1));
  // @ts-expect-error no such queue
  real.queue('order.fifo');
  // @ts-expect-error no such point
  real.faults.crash({ at: 'finish', when: 'before' });
});

it('rejects options that a stream does not support', () => {
  // @ts-expect-error a source that has no order
  streamHandler({ source: 'sns', schema: Order, async handle() { } });
  // @ts-expect-error a table's rows are not text, so parse is not supported
  streamHandler({ source: 'dynamodb', parse: (text: string) => text, async handle() { } });
  // @ts-expect-error a table's rows are never wrapped
  streamHandler({ source: 'dynamodb', schema: Order, unwrap: 'sns', async handle() { } });
  // @ts-expect-error a stream's record can't be deferred
  streamHandler({ source: 'kinesis', schema: Order, async handle(_, { retryLater }) { return retryLater({ after: seconds(5) }); } });
  // @ts-expect-error a stream handler can't commit writes
  streamHandler({ source: 'kinesis', schema: Order, async handle(_, { done }) { return done({ writes: [] }); } });
  // @ts-expect-error a Kafka record has no Kinesis fields
  streamHandler({ source: 'kafka', schema: Order, async handle({ record }) { return record.kinesis ? undefined : undefined; } });
  // @ts-expect-error a Kafka record may have no key
  streamHandler({ source: 'kafka', schema: Order, async handle({ key }) { return key.length > 0 ? undefined : undefined; } });
});

it('rejects invalid poison and inbox settings', () => {
  // @ts-expect-error a policy without a backend
  fifoHandler({ schema: Order, poison: 'dead-letter', async handle() { } });
  // @ts-expect-error an inbox without a backend
  fifoHandler({ schema: Order, inbox: true, async handle() { } });
  // @ts-expect-error writes without a backend
  fifoHandler({ schema: Order, async handle(_, { done }) { return done({ writes: [] }); } });
  // @ts-expect-error an unknown policy
  defineQueue({ name: 'q', schema: Order, poison: 'drop', async handle() { } });
  // @ts-expect-error an id made of a field that the body lacks
  defineQueue({ name: 'q', schema: Order, inbox: { id: ({ body }) => body.idd }, async handle() { } });
});

it('rejects invalid consumers and projections', () => {
  // @ts-expect-error handle and projections together
  defineConsumer({ name: 'c', events: shipJob, projections: [], async handle() { } });
  // @ts-expect-error neither of them
  defineConsumer({ name: 'c', events: shipJob });
  // @ts-expect-error a type that this job never has
  defineConsumer({ name: 'c', events: shipJob, async handle(event) { return event.type === 'ship.succeded' ? undefined : undefined; } });
  // @ts-expect-error data before the type is known
  defineConsumer({ name: 'c', events: shipJob, async handle(event) { return event.data.parcels ? undefined : undefined; } });
  // @ts-expect-error change must return skip explicitly
  snapshotProjection({ events: shipJob, name: 's', table: 't', change(event) { if (event.type === 'ship.failed') return { kind: 'skip' }; } });
  // @ts-expect-error an unknown value for onGap
  deltaProjection({ events: shipJob, name: 'd', table: 't', change: () => ({ kind: 'skip' }), onGap: 'wait' });
  const shipProjection = snapshotProjection({ events: shipJob, name: 's', table: 't', change: () => ({ kind: 'skip' }) });
  // @ts-expect-error a projection of other events
  defineConsumer({ name: 'c', events: { 'other.happened': Order }, projections: [shipProjection] });
});
