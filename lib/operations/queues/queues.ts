import { elapsed, type Instant } from '../../core/time.ts';
import type { QueueDescription } from '../../ports/queue-admin.ts';
import { type Alert, type Findings, reportUnreadable } from '../findings.ts';
import { formatAge, formatCount } from '../format.ts';
import { found, listItems, mapSection, readSection, type Section } from '../section.ts';
import type { CatalogQueue, Source } from '../source.ts';
import { code, say, type Text } from '../text.ts';
import { findQueue } from './find-queue.ts';
import { listParkedGroups } from './parked-groups.ts';
import type { ParkedGroupView, QueueView } from './views.ts';

/** How many parked groups of a queue a page reads. Each takes two reads. */
const parkedLimits = { allQueues: 5, oneQueue: 40 } as const;

/** Reads all queues of the catalog. Each takes two requests to SQS, one to Lambda, and at most one query. */
export function readQueues(source: Source): Promise<readonly QueueView[]> {
  return Promise.all(
    source.catalog.queues.map((queue) => readView(source, queue, parkedLimits.allQueues)),
  );
}

/** Reads one queue, with more of its parked groups. @throws Failure `queue-unknown` */
export async function readQueue(source: Source, name: string): Promise<QueueView> {
  return readView(source, await findQueue(source, name), parkedLimits.oneQueue);
}

/** Looks for dead letters, parked groups, and messages that wait in a paused queue. */
export async function checkQueues(
  source: Source,
): Promise<Findings & { readonly parked: readonly ParkedGroupView[] }> {
  // Only Lambda knows whether a queue is paused, and it allows an account 15 such requests a second (developer guide,
  // "Lambda quotas"). So we ask only about a queue whose messages wait while none is in flight.
  const isStalled = ({ waiting, inFlight }: QueueDescription) => waiting > 0 && inFlight === 0;
  const views = await Promise.all(
    source.catalog.queues.map((queue) =>
      readView(source, queue, parkedLimits.allQueues, isStalled),
    ),
  );
  const alertsByQueue = views.map((view) => listAlerts(view, source.backend.clock.now()));
  const healthy = alertsByQueue.filter((alerts) => alerts.length === 0).length;
  const name = healthy === views.length ? 'Queues' : 'Other queues';
  return {
    alerts: alertsByQueue.flat(),
    checks:
      healthy > 0 ? [{ name, detail: `${healthy} without dead letters or parked groups` }] : [],
    parked: views.flatMap(({ parked }) => listItems(parked)),
  };
}

/** @param mayBePaused - if it returns false, the queue counts as active, and Lambda is not asked */
async function readView(
  source: Source,
  queue: CatalogQueue,
  parkedLimit: number,
  mayBePaused: (description: QueueDescription) => boolean = () => true,
): Promise<QueueView> {
  const { queues } = source;
  const [description, parked] = await Promise.all([
    readSection(async () => found(await queues.describe(queue.address))),
    readSection(() => listParkedGroups(source, queue, parkedLimit)),
  ]);
  const readFurther = async <Value>(
    read: (description: QueueDescription) => Promise<Value>,
  ): Promise<Section<Value>> =>
    description.kind === 'failed'
      ? description
      : readSection(async () => found(await read(description.value)));
  const [deadLetters, reading] = await Promise.all([
    readFurther(({ deadLetterQueue }) => countDeadLetters(source, deadLetterQueue)),
    readFurther(async (value) =>
      mayBePaused(value) ? readPauseState(source, value.arn) : 'active',
    ),
  ]);
  const messages = mapSection(description, ({ waiting, inFlight }) => ({ waiting, inFlight }));
  return { ...queue, messages, deadLetters, parked, reading };
}

/** Includes the dead letters that are hidden because somebody is listing them. */
async function countDeadLetters({ queues }: Source, deadLetterQueue: string | undefined) {
  if (deadLetterQueue === undefined) return null;
  const { waiting, inFlight } = await queues.describe(deadLetterQueue);
  return waiting + inFlight;
}

async function readPauseState({ queues }: Source, arn: string) {
  const mappings = await queues.listMappings(arn);
  if (mappings.length === 0) return 'unmapped';
  return mappings.every(({ state }) => state.startsWith('Disabl')) ? 'paused' : 'active';
}

function listAlerts(view: QueueView, now: Instant): readonly Alert[] {
  const { name, messages, deadLetters, parked, reading } = view;
  const link = { label: 'Open queue', to: { kind: 'queue', name } } as const;
  const alerts: Alert[] = [];
  const failures = describeFailures(view, now);
  if (failures !== undefined) alerts.push({ kind: 'queue', ...failures, link });
  if (reading.kind === 'read' && reading.value === 'paused' && messages.kind === 'read') {
    const detail = say`It holds about ${formatCount(messages.value.waiting, 'message')}, which nothing reads until you resume it.`;
    const title = say`The queue ${name} is paused`;
    alerts.push({ kind: 'queue', severity: 'error', title, detail, link });
  }

  if (deadLetters.kind === 'failed')
    alerts.push(reportUnreadable(`the dead letters of ${name}`, deadLetters.reason));
  if (parked.kind === 'failed')
    alerts.push(reportUnreadable(`the parked groups of ${name}`, parked.reason));
  if (reading.kind === 'failed' && messages.kind !== 'failed')
    alerts.push(reportUnreadable(`whether ${name} is paused`, reading.reason));
  return alerts;
}

function describeFailures(
  { name, deadLetters, parked }: QueueView,
  now: Instant,
): { severity: Alert['severity']; title: Text; detail: Text } | undefined {
  const groups = listItems(parked);
  const letters = (deadLetters.kind !== 'failed' && deadLetters.value) || 0;
  const more = parked.kind === 'cut-off' ? 'more than ' : '';
  const counts = [
    ...(groups.length > 0 ? [more + formatCount(groups.length, 'parked group')] : []),
    ...(letters > 0 ? [`about ${formatCount(letters, 'dead letter')}`] : []),
  ];
  if (counts.length === 0) return undefined;
  const title = say`The queue ${name} has ${counts.join(' and ')}`;
  const [oldest] = groups;
  if (oldest === undefined) {
    const detail = say`Nothing processes a dead letter until you redrive it, and SQS deletes it after 14 days at most.`;
    return { severity: 'warning', title, detail };
  }
  const age = formatAge(elapsed(oldest.parkedAt, now));
  const detail = say`The group ${oldest.group} was parked ${age} ago with ${code(oldest.code)}.`;
  return { severity: 'error', title, detail };
}
