// Lists and resends the late events that match an operator's filters. events.ts explains how we find them.

import { Coalescer } from '../../../core/coalescer.ts';
import type { Backend } from '../../../core/ports/backend.ts';
import type { TelemetryEvent } from '../../../core/telemetry/telemetry-event.ts';
import { readDeployedJobs } from '../../../jobs/definition/deployed-jobs.ts';
import { readWellFormedJob } from '../../../jobs/engine/malformed-rows.ts';
import { createEventMessage } from '../../../jobs/engine/messages.ts';
import type { ReconcileContext } from '../../../jobs/engine/reconcile-context.ts';
import { Publisher } from '../../../jobs/outbox/publisher.ts';
import { reconcileJob } from '../../../jobs/outbox/reconcile-job.ts';
import { type ActionOutcome, formatCommand } from '../action.ts';
import { listUnpublished, noBacklog, readBacklog, type UnpublishedEvent } from '../events.ts';
import { formatCount, formatError, formatNumber, pickVerb } from '../format.ts';
import { itemsPerShard } from '../indexes.ts';
import { checkJobName } from '../jobs/find-job.ts';
import type { ActionPreview, Call } from '../operation.ts';
import { type Page, readPages } from '../page.ts';
import type { JobSource } from '../source.ts';
import { code, joinSentences, listPresent, say, type Text } from '../text.ts';

interface EventFilters {
  readonly name?: string | undefined;
  readonly key?: string | undefined;
}

/** How many rows of jobs we read at a time. One request of the console reads no more than that. */
const pageSizes = { consoleList: 50, consoleResend: 200, terminal: 1_000 } as const;

export function listLateEvents(
  source: JobSource,
  query: EventFilters & { readonly after?: string | undefined },
  call: Call,
): Promise<Page<UnpublishedEvent>> {
  return readPage(source, query, call, pageSizes.consoleList);
}

async function readPage(
  source: JobSource,
  { name, ...query }: EventFilters & { readonly after?: string | undefined },
  { caller }: Call,
  sizeInConsole: number,
) {
  // A project without jobs has no jobs table. The command line reads it anyway, because it can run without a catalog.
  if (caller === 'console' && source.catalog.jobs.length === 0)
    return { items: [], next: undefined, incomplete: [], laterJobs: 0 };
  if (name !== undefined) await checkJobName(source, name);
  return readBacklog(source, {
    ...query,
    names: name === undefined ? undefined : [name],
    size: caller === 'console' ? sizeInConsole : pageSizes.terminal,
    perShard: itemsPerShard.failures,
  });
}

export async function previewResend(
  source: JobSource,
  filters: EventFilters,
  call: Call,
): Promise<ActionPreview<object>> {
  const { events, gaps } = await selectEvents(source, filters, call);
  const isPossible = events.length > 0;
  const effects = [
    say`This publishes ${formatCount(countEvents(events), 'late event')} of ${formatCount(events.length, 'job')} now, oldest first, instead of at the next automatic try.`,
    say`If the SNS topic still refuses an event, lanekeeper keeps trying later.`,
  ];
  return {
    title: 'Send the late events again?',
    button: 'Resend',
    effects: [...(isPossible ? effects : [describeNoEvents(filters, gaps)]), ...gaps],
    isPossible,
    would: isPossible ? 'done' : 'unchanged',
  };
}

export async function applyResend(
  source: JobSource,
  filters: EventFilters,
  call: Call,
): Promise<ActionOutcome> {
  const { events, gaps, laterJobs } = await selectEvents(source, filters, call);
  if (events.length === 0)
    return { kind: 'unchanged', message: joinSentences(describeNoEvents(filters, gaps), ...gaps) };
  const { published, waiting, problem } = await resendEvents(source.backend, events, call);
  const rest =
    waiting === 0
      ? 'none of them still waits'
      : `${formatNumber(waiting)} still ${pickVerb(waiting, 'waits', 'wait')}`;
  return {
    kind: waiting + laterJobs === 0 && problem === undefined ? 'done' : 'refused',
    message: joinSentences(
      say`Published ${formatNumber(published)} of ${formatCount(published + waiting, 'late event')}, so ${rest}.`,
      problem,
      ...gaps,
    ),
  };
}

/** Selects all pages of the list, or only the first for the console. `gaps` says what the selection leaves out. */
async function selectEvents(source: JobSource, filters: EventFilters, call: Call) {
  const read = (after: string | undefined) =>
    readPage(source, { ...filters, after }, call, pageSizes.consoleResend);
  const pages =
    call.caller === 'console' ? [await read(undefined)] : await Array.fromAsync(readPages(read));
  const { next, laterJobs = 0 } = pages.at(-1) ?? {};
  const command = code(formatCommand(source, 'outbox retry', [], { ...filters }));
  const gaps = listPresent(
    laterJobs > 0 &&
      say`The late events of at least ${formatCount(laterJobs, 'other job')} still wait.`,
    next !== undefined &&
      say`The console looks at ${formatNumber(pageSizes.consoleResend)} jobs at a time. To include the others, run ${command}.`,
    ...new Map(
      pages.flatMap(({ incomplete }) => incomplete).map((gap) => [String(gap), gap]),
    ).values(),
  );
  // A job can be on two pages, if it has moved within the index between them.
  const byJob = new Map(pages.flatMap(({ items }) => items).map((event) => [event.job, event]));
  return { events: [...byJob.values()].sort((a, b) => a.time - b.time), gaps, laterJobs };
}

function describeNoEvents({ name, key }: EventFilters, gaps: readonly Text[]): Text {
  if (gaps.length > 0) return say`No late event was found.`;
  return (name ?? key) === undefined ? say`${noBacklog}` : say`No late event matches.`;
}

const countEvents = (events: readonly UnpublishedEvent[]): number =>
  events.reduce((sum, { count }) => sum + count, 0);

/**
 * Publishes the events by *reconciling* each job, which means doing all of its pending work, as the timer would. We
 * handle one job at a time, so that the events of a group keep their order.
 */
async function resendEvents(backend: Backend, events: readonly UnpublishedEvent[], call: Call) {
  let problem: Text | undefined;
  let error: unknown;
  const accepted = new Set<string>();
  // `reconcileJob` reports these failures as telemetry instead of throwing them, so we collect them here.
  const context = await createReconcileContext(backend, accepted, (report) => {
    if (report.kind === 'bookkeeping-failed') error = report.failure;
    if (report.kind === 'publish-delayed' || report.kind === 'event-rejected')
      problem ??= say`The first error was ${code(report.failure.message)}.`;
  });
  const total = countEvents(events);
  let published = 0;
  for (const [index, { job: id, count }] of events.entries()) {
    call.onProgress?.(`${formatNumber(index)} of ${formatCount(events.length, 'job')}`);
    try {
      const job = await readWellFormedJob(context.store, id);
      if (job !== undefined) await reconcileJob(context, job);
      // If the timer has published an event since we listed it, the row no longer has it as unpublished.
      const left =
        job &&
        listUnpublished(job).filter((event) => !accepted.has(createEventMessage(job, event).id));
      published += Math.max(0, count - (left?.length ?? count));
    } catch (thrown) {
      error = thrown;
    }
    if (error !== undefined) break;
  }
  if (error !== undefined)
    problem = joinSentences(
      problem,
      say`The resend stopped because of ${code(formatError(error))}.`,
    );
  return { published, waiting: total - published, problem };
}

/**
 * Builds the dependencies that `reconcileJob` normally gets from the timer.
 *
 * @param accepted - receives the id of each message that its target has accepted
 */
async function createReconcileContext(
  backend: Backend,
  accepted: Set<string>,
  observe: (event: TelemetryEvent) => void,
): Promise<ReconcileContext> {
  const { store, clock, random } = backend;
  // Reconciling a job also sets when its row expires, so we need the retention with which each job is deployed.
  const deployed = await readDeployedJobs(backend)();
  const publish = new Publisher(backend).open(undefined);
  const send: typeof publish = async (target, message) => {
    const result = await publish(target, message);
    if (result.kind === 'sent') accepted.add(message.id);
    return result;
  };
  const engine = { store, clock, random, observe, deployed, send };
  return { ...engine, caller: 'timer', coalescer: new Coalescer(), hasTimeLeft: () => true };
}
