import { overrideBackend } from '../../core/ports/backend.ts';
import { type Duration, type Instant, max, milliseconds, seconds } from '../../core/time.ts';
import type { Refresh } from '../operations/description.ts';
import { MeteredStore } from '../operations/metered-store.ts';
import { containsFailedRead } from '../operations/read-result.ts';
import type { Source } from '../operations/source.ts';
import type { ConsoleSource } from './source.ts';

/** What the web console's server returns when a page asks for its data. */
export interface Answer<Data> {
  readonly data: Data;
  /** Whether a part of the data could not be read. That part says why. */
  readonly hasFailedPart: boolean;
  /** When the data was read, by the server's clock rather than the browser's. */
  readonly now: Instant;
  /** An estimate of the DynamoDB read units that were used. It is `undefined` for data in memory. */
  readonly readUnits: number | undefined;
  /** How long the page should wait before it reads again. If this is `undefined`, the page waits for a click. */
  readonly pollAfter: Duration | undefined;
}

/** The shortest time between two reads of a page from DynamoDB. */
const intervals: Readonly<Partial<Record<Refresh, Duration>>> = {
  overview: seconds(15),
  list: seconds(10),
  detail: seconds(5),
};

const memoryInterval = milliseconds(250);

/** At $0.125 for a million read units, this is about one cent an hour. */
const maxUnitsPerSecond = 20;

/** Reads a page's data, and estimates the cost. After an expensive read, the page waits longer than its interval. */
export async function readAnswer<Data>(
  consoleSource: ConsoleSource,
  refresh: Refresh,
  read: (source: Source) => Data | Promise<Data>,
): Promise<Answer<Data>> {
  const source = consoleSource.getSource();
  const store = new MeteredStore(source.backend);
  const { memory } = consoleSource;
  const data = await read({
    ...source,
    memory,
    backend: overrideBackend(source.backend, { store }),
  });
  const answer = { data, hasFailedPart: containsFailedRead(data), now: source.backend.clock.now() };
  if (memory !== undefined)
    return {
      ...answer,
      readUnits: undefined,
      pollAfter: refresh === 'never' ? undefined : memoryInterval,
    };
  const interval = intervals[refresh];
  const readUnits = Math.ceil(store.units);
  const pollAfter = interval && max(interval, seconds(Math.ceil(readUnits / maxUnitsPerSecond)));
  return { ...answer, readUnits, pollAfter };
}
