import type { TelemetryEvent } from 'lanekeeper';
import { isJobMessage, type JobReport, type Report } from './report.ts';
import { exportRequests, lateExport } from './requests.ts';

export const introduction = `3. Each job has one result, whatever happens to its workers

A queue gets ${exportRequests.length} requests, and starts a job for each. The job exports a real dataset to a file,
and sends an event, from which a consumer builds a catalogue. Every request is sent twice,
workers crash and freeze, messages get lost or repeated, and one dataset arrives late.

minute`;

/** The manual clock of the local environment starts at this time. */
const startTime = Date.UTC(2026, 0, 1);

/** Lists what has happened. A line that repeats is shown once, at its first minute and with a count. */
export function formatTimeline(events: readonly TelemetryEvent[], { jobs }: Report): string {
  const lines = new Map<string, { readonly at: number; readonly count: number }>();
  for (const event of events) {
    const text = describeEvent(event, jobs.find(({ jobId }) => jobId === getJobId(event))?.key);
    if (text === undefined) continue;
    const { at, count } = lines.get(text) ?? { at: event.at, count: 0 };
    lines.set(text, { at, count: count + 1 });
  }
  return [...lines]
    .map(([text, { at, count }]) => {
      const minute = String(Math.floor((at - startTime) / 60_000)).padStart(6);
      return count === 1 ? `${minute}  ${text}` : `${minute}  ${text} (${count} times in all)`;
    })
    .join('\n');
}

function getJobId(event: TelemetryEvent): string | undefined {
  if ('job' in event) return event.job;
  // The id of a job's event starts with the job's id.
  return 'event' in event ? event.event.split(':')[0] : undefined;
}

/** Returns undefined for an event that the demo doesn't show. */
function describeEvent(event: TelemetryEvent, key = 'a job'): string | undefined {
  const isLate = key === lateExport.key;
  switch (event.kind) {
    case 'job-submitted':
      return 'A message in the queue starts a job.';
    case 'job-succeeded':
      return isLate
        ? `${key}: its dataset has arrived. The demo retries the job, and it succeeds.`
        : 'A job saves its result, and sends an event to the catalogue.';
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
    case 'message-repeated':
      return isJobMessage(event)
        ? "A finished job's message arrives again. The job doesn't run again."
        : "An event arrives again. The catalogue doesn't count it twice.";
    case 'gap-filled':
      return `${key}: the demo has dropped an event. The catalogue notices, and fetches it.`;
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
