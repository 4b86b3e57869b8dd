import type { QueueDescription } from '../../../core/ports/queue-admin.ts';
import type { CatalogQueue } from '../../../plan/catalog.ts';
import { found, mapSection, readSection, type Section } from '../section.ts';
import type { Source } from '../source.ts';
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

/** @param mayBePaused - if it returns false, the queue counts as active, and Lambda is not asked */
export async function readView(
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
