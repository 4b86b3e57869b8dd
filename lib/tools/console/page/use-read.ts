import { useQuery } from '@tanstack/preact-query';
import { useRef } from 'preact/hooks';
import type { Refresh } from '../../operations/description.ts';
import type { Answer } from '../answer.ts';
import { type Data, type ReadName, type Request, send, timeouts, toApiUrl } from './api.ts';
import { useOperation } from './shell/source.ts';
import { useUpdates } from './updates.ts';

/** The state of data that a page keeps fetching from the console's server. */
export interface Poll<Data> {
  /** The server's last successful answer. It is kept if a later read fails. */
  readonly answer: Answer<Data> | undefined;
  /** Why the last read failed. */
  readonly error: Error | undefined;
}

const minDelayAfterError = 3_000;

/**
 * Reads a list or a view, and repeats that after the `pollAfter` of each answer. When the request changes, the old
 * answer is dropped. If the request is `undefined`, nothing is read.
 */
export function useRead<Name extends ReadName>(
  name: Name,
  request: Request<Name> | undefined,
): Poll<Data<Name>> {
  const { refresh } = useOperation(name);
  return useAnswer(request && toApiUrl(name, request), refresh);
}

/**
 * A hidden tab never reads. If the user has stopped the updates or has been idle for a while, we read just once for
 * each new URL or refresh.
 */
export function useAnswer<Data>(url: string | undefined, refresh?: Refresh): Poll<Data> {
  // Such a read may take long, and must not be repeated just because it has failed.
  const isCostly = refresh === 'costly' || refresh === 'never';
  const { state } = useUpdates();
  const {
    data: answer,
    error,
    errorUpdateCount,
  } = useQuery<Answer<Data>>({
    queryKey: ['read', url],
    meta: { refresh },
    queryFn: ({ signal }) =>
      send(url ?? '', isCostly ? timeouts.longRead : timeouts.read, { signal }),
    enabled: url !== undefined && state !== 'hidden',
    refetchInterval({ state: { data, status } }) {
      const delay = data ? data.pollAfter : !isCostly && minDelayAfterError;
      if (state !== 'live' || !delay) return false;
      return status === 'error' ? Math.max(delay, minDelayAfterError) : delay;
    },
  });
  // While a query has no data, the library forgets its error at each new try, which would make the message flicker.
  const lastError = useRef<Error | undefined>(undefined);
  if (error || answer || errorUpdateCount === 0) lastError.current = error ?? undefined;
  return { answer, error: lastError.current };
}
