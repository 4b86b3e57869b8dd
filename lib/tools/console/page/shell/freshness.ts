import { useQueryClient } from '@tanstack/preact-query';
import { useEffect, useReducer } from 'preact/hooks';
import type { Duration } from '../../../../core/time.ts';
import type { Answer } from '../../answer.ts';
import { toApiUrl } from '../api.ts';

/** Describes all the data that is on the screen. */
export interface Freshness {
  /**
   * - `reading`: the first answer for a part of the page is still on its way.
   * - `failed`: the last read of a part has failed.
   * - `overdue`: a newer answer should have arrived by now.
   * - `current`: none of those.
   */
  readonly kind: 'reading' | 'failed' | 'overdue' | 'current';
  /** The age of the oldest data. */
  readonly age: Duration | undefined;
  /** What one reading of the page costs. It is `undefined` for data in memory. */
  readonly readUnits: number | undefined;
  /** The longest delay between two reads. It is `undefined` if a part of the page waits for a click. */
  readonly pollAfter: Duration | undefined;
  /** Whether any part of the page is read again by itself. */
  readonly isPolling: boolean;
}

/** How long an answer may take before its data counts as overdue. */
const answerTime = 3_000;

/** Returns `undefined` for a page without data. */
export function useFreshness(): Freshness | undefined {
  const cache = useQueryClient().getQueryCache();
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    const timer = setInterval(render, 1_000);
    const unsubscribe = cache.subscribe(
      ({ type }) => type !== 'observerOptionsUpdated' && render(),
    );
    return () => {
      clearInterval(timer);
      unsubscribe();
    };
  }, [cache]);

  const shown = cache.findAll({
    queryKey: ['read'],
    predicate: (query) => query.getObserversCount() > 0 && query.queryKey[1] !== undefined,
  });
  // The facts about the source don't count, because they say nothing about what the page shows.
  const own = shown.filter(({ queryKey }) => queryKey[1] !== toApiUrl('source'));
  const reads = own.map(({ state }) => ({
    answer: state.data as Answer<unknown> | undefined,
    // biome-ignore lint/style/noRestrictedGlobals: `dataUpdatedAt` is by the browser's clock, which also counts a laptop's sleep
    age: Math.max(0, Date.now() - state.dataUpdatedAt),
    hasFailed: state.data === undefined ? state.errorUpdateCount > 0 : state.status === 'error',
  }));
  return reads.length > 0 ? summarize(reads) : undefined;
}

interface ShownRead {
  readonly answer: Answer<unknown> | undefined;
  readonly age: number;
  readonly hasFailed: boolean;
}

function summarize(reads: readonly ShownRead[]): Freshness {
  const answers = reads.flatMap(({ answer, age }) => (answer ? { ...answer, age } : []));
  const delays = answers.flatMap(({ pollAfter }) => pollAfter ?? []);
  const costs = answers.flatMap(({ readUnits }) => readUnits ?? []);
  let kind: Freshness['kind'] = 'current';
  if (answers.some(({ age, pollAfter = Infinity }) => age > pollAfter + answerTime))
    kind = 'overdue';
  else if (answers.length < reads.length) kind = 'reading';
  if (reads.some(({ answer, hasFailed }) => hasFailed || answer?.hasFailedPart)) kind = 'failed';
  return {
    kind,
    isPolling: delays.length > 0,
    age: answers.length > 0 ? (Math.max(...answers.map(({ age }) => age)) as Duration) : undefined,
    readUnits: costs.length > 0 ? costs.reduce((sum, cost) => sum + cost) : undefined,
    pollAfter:
      delays.length === answers.length && delays.length > 0
        ? (Math.max(...delays) as Duration)
        : undefined,
  };
}
