import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, it, onTestFinished } from 'vitest';

const preamble = `
import { type Candidate, days, declareJob, defineConfig, defineJob, defineQueue, defineTable, type JobClient, type Schema } from 'lanekeeper';
import type { Postgres } from 'lanekeeper/postgres';
interface QueryResult { command: string; rowCount: number | null; oid: number }
declare const postgres: Postgres<{ update(): Promise<QueryResult> }>;
declare const jobs: JobClient;
declare const file: Candidate;
declare const input: Schema<{ id: string }, { id: string }>;
declare const output: Schema<{ pages: number }, { pages: number }>;
const payout = defineJob({ name: 'payout', input, notifications: { confirmation: input }, async run() {} });
const render = declareJob({ name: 'render', input, output });
const vehicles = defineTable({ name: 'vehicles', item: input, partitionKey: 'id' });
declare const body: { id: string; deviceToken: string };`;

const inRun = (code: string) => `defineJob({ name: 'a', input, async run(job) { ${code} } });`;

/** Each mistake, and what the compiler must say about it. */
const mistakes = [
  [inRun(`await job.call('a', payout, { input: job.input });`), 'add payout to uses'],
  [inRun(`await job.jobs.cancel(payout, 'a');`), 'add payout to uses'],
  [inRun(`await job.waitFor('paid', { timeout: days(2) });`), 'this job has no notifications'],
  [inRun('return job.complete({ file: { total: 1 } });'), "does not exist in type 'Candidate'"],
  [inRun('return file.key;'), "'key' does not exist on type 'Candidate'"],
  [
    inRun(
      `return job.promote(file, (id) => job.complete({ writes: [{ submit: payout, key: id, input: { id } }] }));`,
    ),
    'add payout to uses',
  ],
  [inRun('return job.promote(file, async () => job.complete({}));'), "type 'CompleteAnswer<"],
  [
    inRun('return { paidAt: new Date() };'),
    'the output of a job must be plain JSON, not a value such as a Date',
  ],
  [`defineJob({ name: 'a', input, throttle: 3, async run() {} });`, "'throttle' does not exist"],
  [
    `jobs.notify(payout, 'a', { name: 'confirmaton', id: '1', data: { id: '' } });`,
    'to type \'"confirmation"',
  ],
  [`jobs.wait(payout, 'a', { timeout: days(1) }).then((job) => job.output);`, "'output' does not"],
  [`defineJob(render, { run: async () => ({ pages: 'two' }) });`, "'string' is not assignable"],
  [
    `defineJob({ name: 'a', input, schedules: { a: { cron: '@daily', input: () => ({ id: '' }) } }, async run() {} });`,
    "required in type 'ComputedInputNeedsOverlap<",
  ],
  ['defineConfig({ jobs: [render] });', 'pass the result of defineJob, not of declareJob'],
  [inRun(`await postgres.step(job, 'a', async () => {});`), 'add postgres to uses'],
  [
    `defineQueue({ name: 'a', schema: input, handle: postgres.handleOnce('a', async () => {}) });`,
    'add postgres to uses',
  ],
  [
    `defineJob({ name: 'a', input, uses: [postgres], async run(job) { await postgres.step(job, 'a', (tx) => tx.update()); } });`,
    'return its rows or nothing',
  ],
  [
    `defineJob({ name: 'a', input, uses: [vehicles], run: (job) => job.commit('a', [{ put: vehicles, item: body }]) });`,
    'deviceToken is not in the schema of table vehicles: leave it out, or add it to the schema if it is meant to be stored',
  ],
] as const;

it('explains typical mistakes with jobs in the compiler’s errors', () => {
  const project = mkdtempSync(join(tmpdir(), 'lanekeeper-type-errors-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(process.cwd(), join(project, 'node_modules/lanekeeper'), 'junction');
  const files = mistakes.map(([code], index) => {
    const file = join(project, `${index}.mts`);
    writeFileSync(file, `${preamble}\n${code}`);
    return file;
  });

  const program = ts.createProgram(files, {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    customConditions: ['lanekeeper-source'],
    lib: ['lib.es2023.d.ts'],
    types: [],
  });
  const errors = files.map((file) =>
    program
      .getSemanticDiagnostics(program.getSourceFile(file))
      .map((error) => ts.flattenDiagnosticMessageText(error.messageText, '\n')),
  );

  expect(errors).toEqual(mistakes.map(([, text]) => [expect.stringContaining(text)]));
});
