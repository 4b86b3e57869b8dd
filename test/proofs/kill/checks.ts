import { createHash } from 'node:crypto';
import * as v from 'valibot';
import { formatRows } from '../../../functions/export/format-rows.ts';
import { exportInput } from '../../../functions/export/input.ts';
import { gzip } from '../../../functions/export/job.ts';
import { readDataset } from '../../../functions/export/read-dataset.ts';
import type { StoredEvent } from '../../../lib/core/cloud-event.ts';
import type { Backend } from '../../../lib/index.ts';
import type { Fault, Report } from './workers.ts';
import type { ExportRequest } from './workload.ts';

/** A guarantee, and the violations of it that were found. */
export interface Check {
  readonly name: string;
  readonly violations: readonly string[];
}

export interface FinishedJob {
  readonly request: ExportRequest;
  readonly row: Readonly<Record<string, unknown>>;
}

/** Only a violation fails a run. Work that was still open at the time limit may just mean a slow machine. */
export function decideVerdict(
  checks: readonly Check[],
  open: Readonly<Record<'signals' | 'jobs' | 'events', number>>,
) {
  if (checks.some(({ violations }) => violations.length > 0))
    return { text: 'FAILED', exitCode: 1 };
  if (open.signals + open.jobs + open.events === 0) return { text: 'passed', exitCode: 0 };
  const text = `out of time with ${open.signals} signals, ${open.jobs} jobs and ${open.events} events still open`;
  return { text, exitCode: 2 };
}

export function checkCompletions(jobs: readonly FinishedJob[]): Check[] {
  return [
    {
      name: 'every job succeeded',
      violations: jobs.filter(({ row }) => row['status'] !== 'succeeded').map(describeJob),
    },
    {
      name: 'every job has exactly one completion event',
      violations: jobs.filter((job) => getCompletionEvents(job).length !== 1).map(describeJob),
    },
  ];
}

export async function checkResults(
  jobs: readonly FinishedJob[],
  backend: Backend,
  datasets: string,
): Promise<Check> {
  const expectedHashes = new Map<string, string>();
  const violations: string[] = [];
  for (const job of jobs) {
    const { key, input } = job.request;
    const inputJson = JSON.stringify(input);
    if (!expectedHashes.has(inputJson))
      expectedHashes.set(inputJson, await hashBytes(exportDirectly(input, datasets)));
    const resultKey = getResultKey(job) ?? '';
    const actualHash = await hashBytes(backend.bucket.open(resultKey)).catch(String);
    if (actualHash !== expectedHashes.get(inputJson))
      violations.push(`${key}: ${resultKey} has different bytes`);
  }
  return { name: 'every result has the same bytes as a run without kills', violations };
}

/** Checks that no job started before the end of its group's previous one. `jobs` are in the order of their submission. */
export function checkOrder(jobs: readonly FinishedJob[], reports: readonly Report[]): Check {
  const endTimes = new Map<string, number>();
  const violations: string[] = [];
  for (const job of jobs) {
    const { groupId } = job.request;
    const starts = listStarts(reports, job.row['id']);
    if (starts.length === 0) violations.push(`${describeJob(job)} never started`);
    if (starts.some(({ time }) => time < (endTimes.get(groupId) ?? 0)))
      violations.push(`${describeJob(job)} started too early`);
    endTimes.set(groupId, getCompletionEvents(job)[0]?.time ?? 0);
  }
  return { name: 'every job started after the one before it in its group had ended', violations };
}

/** Returns the milliseconds from a signal to the next attempt of each job that it has interrupted. */
export function measureRestarts({ time, attempts }: Fault, reports: readonly Report[]): number[] {
  return [...attempts].flatMap(([id, generation]) => {
    const next = listStarts(reports, id).find((start) => start.generation > generation);
    return next === undefined ? [] : [next.time - time];
  });
}

function listStarts(reports: readonly Report[], jobId: unknown) {
  return reports.filter((report) => report.kind === 'started').filter(({ id }) => id === jobId);
}

/** `missingIds` are the events that the consumer has not received yet. */
export function checkEvents(
  jobs: readonly FinishedJob[],
  openIds: readonly string[],
  reports: readonly Report[],
): Check & { readonly missingIds: readonly string[] } {
  const events = reports.filter(({ kind }) => kind === 'event');
  const receivedIds = new Set(events.map(({ id }) => id));
  const committedIds = jobs.flatMap(getCompletionEvents).map(({ id }) => id);
  return {
    name: 'the consumer received only events that were committed',
    violations: [...receivedIds].filter(
      (id) => !committedIds.includes(id) && !belongsToAny(id, openIds),
    ),
    missingIds: committedIds.filter((id) => !receivedIds.has(id)),
  };
}

export async function checkOrphans(
  jobs: readonly FinishedJob[],
  openIds: readonly string[],
  backend: Backend,
): Promise<Check> {
  const resultKeys = jobs.flatMap((job) => getResultKey(job) ?? []);
  const storedKeys: string[] = [];
  for await (const key of backend.bucket.list('results/'))
    if (!belongsToAny(key, openIds)) storedKeys.push(key);
  return {
    name: 'the sweeper deleted every orphan and no result',
    violations: [
      ...storedKeys.filter((key) => !resultKeys.includes(key)).map((key) => `orphan: ${key}`),
      ...resultKeys.filter((key) => !storedKeys.includes(key)).map((key) => `missing: ${key}`),
    ],
  };
}

/** The events and objects of a job that is still open can't be checked yet. Their names contain its id. */
function belongsToAny(name: string, jobIds: readonly string[]): boolean {
  return jobIds.some((id) => name.includes(id));
}

function describeJob({ request, row }: FinishedJob): string {
  return `${request.key} (${row['status']}, generation ${row['generation']})`;
}

function getCompletionEvents({ row }: FinishedJob): readonly StoredEvent[] {
  return row['events'] as readonly StoredEvent[];
}

function getResultKey({ row }: FinishedJob): string | undefined {
  return (row['result'] as { readonly key: string }[] | undefined)?.[0]?.key;
}

async function* exportDirectly(
  rawInput: ExportRequest['input'],
  folder: string,
): AsyncGenerator<Uint8Array> {
  const input = v.parse(exportInput, rawInput);
  const job = { signal: new AbortController().signal, progress: async () => {} };
  const summary = { rows: 0, columns: 0, omittedColumns: [] };
  const bytes = formatRows(readDataset(folder, input.dataset, job), input, summary);
  yield* input.compress ? gzip(bytes) : bytes;
}

async function hashBytes(bytes: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of bytes) hash.update(chunk);
  return hash.digest('hex');
}
