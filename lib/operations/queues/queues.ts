import type { CatalogQueue } from '../../plan/catalog.ts';
import type { QueueDescription } from '../../ports/queue-admin.ts';
import { type Alert, type Findings, reportUnreadable } from '../findings.ts';
import { formatCount } from '../format.ts';
import { found, mapSection, readSection, type Section } from '../section.ts';
import type { Source } from '../source.ts';
import { say } from '../text.ts';
import { findQueue } from './find-queue.ts';
import type { QueueView } from './views.ts';

/** Reads all queues of the catalog. Each takes two requests to SQS and one to Lambda. */
export function readQueues(source: Source): Promise<readonly QueueView[]> {
  return Promise.all(source.catalog.queues.map((queue) => readView(source, queue)));
}

/** @throws Failure `queue-unknown` */
export async function readQueue(source: Source, name: string): Promise<QueueView> {
  return readView(source, await findQueue(source, name));
}

/** Looks for dead letters, and for messages that wait in a paused queue. */
export async function checkQueues(source: Source): Promise<Findings> {
  // Only Lambda knows whether a queue is paused, and it allows an account 15 such requests a second (developer guide,
  // "Lambda quotas"). So we ask only about a queue whose messages wait while none is in flight.
  const isStalled = ({ waiting, inFlight }: QueueDescription) => waiting > 0 && inFlight === 0;
  const views = await Promise.all(
    source.catalog.queues.map((queue) => readView(source, queue, isStalled)),
  );
  const alertsByQueue = views.map(listAlerts);
  const healthy = alertsByQueue.filter((alerts) => alerts.length === 0).length;
  const name = healthy === views.length ? 'Queues' : 'Other queues';
  return {
    alerts: alertsByQueue.flat(),
    checks: healthy > 0 ? [{ name, detail: `${healthy} without dead letters` }] : [],
  };
}

/** @param mayBePaused - if it returns false, the queue counts as active, and Lambda is not asked */
async function readView(
  source: Source,
  queue: CatalogQueue,
  mayBePaused: (description: QueueDescription) => boolean = () => true,
): Promise<QueueView> {
  const { queues } = source;
  const description = await readSection(async () => found(await queues.describe(queue.address)));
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
  return { ...queue, messages, deadLetters, reading };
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

function listAlerts(view: QueueView): readonly Alert[] {
  const { name, messages, deadLetters, reading } = view;
  const link = { label: 'Open queue', to: { kind: 'queue', name } } as const;
  const alerts: Alert[] = [];
  if (deadLetters.kind === 'read' && deadLetters.value) {
    const title = say`The queue ${name} has about ${formatCount(deadLetters.value, 'dead letter')}`;
    const detail = say`Nothing processes a dead letter until you redrive it, and SQS deletes it after 14 days at most.`;
    alerts.push({ kind: 'queue', severity: 'warning', title, detail, link });
  }
  if (reading.kind === 'read' && reading.value === 'paused' && messages.kind === 'read') {
    const detail = say`It holds about ${formatCount(messages.value.waiting, 'message')}, which nothing reads until you resume it.`;
    const title = say`The queue ${name} is paused`;
    alerts.push({ kind: 'queue', severity: 'error', title, detail, link });
  }

  if (deadLetters.kind === 'failed')
    alerts.push(reportUnreadable(`the dead letters of ${name}`, deadLetters.reason));
  if (reading.kind === 'failed' && messages.kind !== 'failed')
    alerts.push(reportUnreadable(`whether ${name} is paused`, reading.reason));
  return alerts;
}
