import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, it, onTestFinished } from 'vitest';

const userCode = `
import { type Attempt, declareJob, defineJob, defineQueue, type JobClient, type QueueContext, type Schema, seconds, snapshotProjection } from 'lanekeeper';
import * as lk from 'lanekeeper';
import type { LocalEnvironment } from 'lanekeeper/local';
import type { Postgres } from 'lanekeeper/postgres';

declare const input: Schema<{ id: string }, { id: string }>;

export const succeed = (job: Attempt<unknown>) => job.complete({ output: { rows: 1 } });
export const wait = (job: Attempt<unknown>) => job.retryLater({ after: seconds(5) });
export const save = ({ done }: QueueContext) => done({ writes: [] });
export const queue = defineQueue({ name: 'q', schema: input, handle: async (_, context) => save(context) });
export const job = defineJob({ name: 'export', input, run: async (job) => (job.input.id ? succeed(job) : wait(job)) });
export const declared = declareJob({ name: 'declared', input, output: input });
export const submit = (jobs: JobClient) => jobs.submit(declared, { key: 'a', input: { id: 'a' } });
export const board = snapshotProjection({ events: job, name: 'b', table: 'b', change: () => ({ kind: 'skip' }) });
export const table = lk.defineTable({ name: 't', item: input, partitionKey: 'id' });
export const consumer = lk.defineConsumer({ name: 'c', events: [job], uses: [table.readOnly], async handle() {} });
export const config = lk.defineConfig({ jobs: [job], queues: [queue], consumers: [consumer] });
export const fifo = lk.fifoHandler({ schema: input, async handle() {} });
export const kinesis = lk.streamHandler({ source: 'kinesis', schema: input, async handle() {} });
export const kafka = lk.streamHandler({ source: 'kafka', schema: input, async handle() {} });
export const later = ({ retryLater }: QueueContext) => retryLater({ after: seconds(5) });
export const notified = defineJob({ name: 'n', input, notifications: { paid: input }, run: (job) => job.waitFor('paid', { timeout: seconds(5) }) });
export const failure = lk.permanent('code', 'message');
export const start = async (jobs: JobClient) => ({ jobId: (await jobs.wait(job, 'a', { timeout: seconds(5) })).id });
export const view = async (jobs: JobClient) => ({ ...(await jobs.get(job, 'a')), step: await jobs.readStep(job, 'a', 'b') });
export const fields = (message: lk.Message<string>, event: lk.JobEvent) => [{ ...message }, { ...event }, { ...failure }, table.partitionKey] as const;
export const offsets = (response: lk.KafkaBatchResponse) => response.batchItemFailures.map((each) => each.itemIdentifier);
export const readAll = <T extends lk.Table>(tables: lk.Tables) => tables.scan<T>(table as never);
export const setUp = ({ clock, tables, jobs, faults, triggeredFaults }: LocalEnvironment) =>
  ({ clock, tables, jobs, frozen: faults.freeze({ at: 'complete', when: 'before' }), triggered: triggeredFaults() });
export const spread = async (local: LocalEnvironment) =>
  ({ ...local, events: local.events(job), failed: local.telemetry('job-failed'), done: local.telemetry('message-done'), idle: await local.runUntilIdle() });
export const fetched = lk.fifoHandler({ schema: input, handle: async () => input as unknown });
declare const postgres: Postgres<object>;
export const once = postgres.handleOnce('once', async () => {});
export const withPostgres = lk.defineConfig({ postgres, jobs: [job] });
`;

// `cdk init` sets `declaration: true`. The compiler must then be able to import every type that it infers for an export.
it('lets a project that emits declarations export jobs and answers without type annotations', () => {
  const project = mkdtempSync(join(tmpdir(), 'lanekeeper-declarations-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  for (const name of ['lib', 'package.json'])
    cpSync(name, join(project, 'node_modules/lanekeeper', name), { recursive: true });
  const file = join(project, 'jobs.mts');
  writeFileSync(file, userCode);

  const program = ts.createProgram([file], {
    declaration: true,
    strict: true,
    module: ts.ModuleKind.NodeNext,
    customConditions: ['lanekeeper-source'],
    lib: ['lib.es2023.d.ts'],
    types: [],
  });
  const source = program.getSourceFile(file);
  const errors = [
    ...program.getSemanticDiagnostics(source),
    ...program.getDeclarationDiagnostics(source),
  ];

  expect(errors.map((error) => ts.flattenDiagnosticMessageText(error.messageText, '\n'))).toEqual(
    [],
  );
});
