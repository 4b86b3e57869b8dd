import type { TelemetryEvent } from 'lanekeeper';
import type { JobReport, Report } from './report.ts';
import { exportRequests, lateExport } from './requests.ts';

export const introduction = `3. Each job has one result, whatever happens to its workers

${exportRequests.length} jobs export real datasets to files. Each job sends an event when it ends, and a consumer
builds a catalogue from these events. Workers crash and freeze, every job is submitted twice,
messages get lost or repeated, and one dataset arrives late.

minute`;

/** The manual clock of the local environment starts at this time. */
const startTime = Date.UTC(2026, 0, 1);

/** Returns a line of the timeline, or undefined for an event that the demo doesn't show. */
export function formatEvent(event: TelemetryEvent, key = 'a job'): string | undefined {
  const text = describeEvent(event, key);
  const minute = Math.floor((event.at - startTime) / 60_000);
  return text && `${String(minute).padStart(6)}  ${text}`;
}

function describeEvent(event: TelemetryEvent, key: string): string | undefined {
  const isLate = key === lateExport.key;
  switch (event.kind) {
    case 'job-succeeded':
      return isLate
        ? `${key}: its dataset has arrived. The demo retries the job, and it succeeds.`
        : undefined;
    case 'job-failed':
      return isLate
        ? `${key}: fails as planned. The demo holds back its dataset.`
        : `${key}: fails with ${event.failure.code}.`;
    case 'response-lost':
      return "DynamoDB's response to a write is lost. The worker safely sends the write again.";
    case 'job-crashed':
      return `${key}: its worker has stopped, so the job is retried.`;
    case 'write-refused':
      return `${key}: its old worker wakes up and tries to complete it a second time. Refused.`;
    case 'job-message-duplicate':
      return "A finished job's message arrives again. The job doesn't run again.";
    case 'message-duplicate':
      return "An event arrives again. The catalogue doesn't count it twice.";
    case 'gap-filled':
      return `${key}: the catalogue notices that an event was lost, and fetches it.`;
    case 'leftover-files-deleted':
      return `Files that the stopped workers left behind are deleted (${event.count}).`;
    default:
      return undefined;
  }
}

export function formatReport(report: Report): string {
  const { jobs } = report;
  return [
    formatTable(['job', 'result', 'rows', 'events'], jobs.map(toCells)),
    ...jobs.flatMap(({ key, failure }) =>
      failure ? `${key} failed: ${failure.message} (${failure.code})` : [],
    ),
    summarize(report),
  ].join('\n\n');
}

function toCells({ key, result, events }: JobReport): readonly unknown[] {
  const outcomes = events
    .map(({ type }) => type.replace('export.', ''))
    .map((name) => (name === 'failed' && key === lateExport.key ? 'failed as planned' : name));
  const file = result?.key.split('/').at(-1);
  return [key, file ?? '-', result?.rows.toLocaleString('en') ?? '-', outcomes.join(', then ')];
}

function formatTable(header: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const widths = header.map((name, i) =>
    Math.max(name.length, ...rows.map((row) => String(row[i]).length)),
  );
  return [header, widths.map((width) => '─'.repeat(width)), ...rows]
    .map((row) => row.map((cell, i) => String(cell).padEnd(widths[i] ?? 0)))
    .map((cells) => cells.join('  ').trimEnd())
    .join('\n');
}

function summarize({ jobs, orphans, catalogue }: Report): string {
  const { exports, totals, differences } = catalogue;
  const results = jobs.filter(({ result }) => result !== undefined).length;
  const mark = results === jobs.length && orphans.left === 0 ? '✓' : '✗';
  return [
    `${mark} ${results} of ${jobs.length} jobs have one result each, and ${orphans.left} other files are left.`,
    differences.length === 0
      ? `✓ The catalogue is correct: its ${exports} exports and ${totals.length} totals match the jobs.`
      : '✗ The catalogue differs from the jobs:',
    ...differences.map((line) => `  ${line}`),
  ].join('\n');
}
