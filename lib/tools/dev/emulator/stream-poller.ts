import { systemClock } from '../../../core/invocation/system-clock.ts';
import { milliseconds, seconds } from '../../../core/time.ts';
import { needsRelay } from '../../../jobs/outbox/relay.ts';
import { formatError } from '../../operations/format.ts';
import type { StreamReader } from '../services.ts';
import type { StreamSource } from './stream-source.ts';

interface StreamPoller extends StreamReader {
  readonly source: StreamSource;
}

const pollInterval = milliseconds(250);
const shardDiscoveryInterval = seconds(5);

/**
 * Passes the records of a stream to the relay, until the signal fires.
 *
 * The relay can get a record twice, and the timer does whatever it misses. So a batch that fails is not retried, and a
 * shard that can't be read begins again at its oldest record.
 */
export async function pollStream(poller: StreamPoller): Promise<void> {
  const { source, signal, emit } = poller;
  const readers = new Map<string, Promise<void>>();
  function report(error: unknown): void {
    if (!signal.aborted) emit({ kind: 'source-failed', name: 'relay', reason: formatError(error) });
  }
  async function startReader(shard: string): Promise<void> {
    await readShard(poller, shard).catch((error: unknown) => {
      report(error);
      readers.delete(shard);
    });
  }
  while (!signal.aborted) {
    const shards = (await source.listShards().catch(report)) ?? [];
    for (const shard of shards) if (!readers.has(shard)) readers.set(shard, startReader(shard));
    await systemClock.sleep(shardDiscoveryInterval, signal);
  }
  await Promise.all(readers.values());
  source.close();
}

async function readShard(poller: StreamPoller, shard: string): Promise<void> {
  const { source, signal, invoke, emit } = poller;
  let iterator = await source.getIterator(shard);
  while (iterator !== undefined && !signal.aborted) {
    const { records, next } = await source.read(iterator);
    const Records = records.filter(needsRelay);
    if (Records.length > 0)
      await invoke({ Records }).catch((error: unknown) =>
        emit({ kind: 'invocation-failed', name: 'relay', reason: formatError(error) }),
      );
    if (records.length === 0) await systemClock.sleep(pollInterval, signal);
    iterator = next;
  }
}
