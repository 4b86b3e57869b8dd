import { useQueryClient } from '@tanstack/preact-query';
import { createContext } from 'preact';
import { useContext, useEffect, useMemo, useState } from 'preact/hooks';
import type { Answer } from '../answer.ts';

/** Decides whether the page reads again by itself. Each read of a deployment costs money. */
export interface Updates {
  /** `stopped` is the user's choice, and `idle` follows 15 minutes without input. */
  readonly state: 'live' | 'stopped' | 'idle' | 'hidden';
  /** Reads everything that is shown once more. */
  refresh(): void;
  setStopped(isStopped: boolean): void;
}

export const UpdatesContext = createContext(undefined as unknown as Updates);

export const useUpdates = (): Updates => useContext(UpdatesContext);

const idleAfter = 15 * 60_000;

/** Creates the value of {@link UpdatesContext}. */
export function useUpdatesState(): Updates {
  const [isStopped, setStopped] = useState(false);
  const client = useQueryClient();
  const isHidden = useIsHidden();
  const isIdle = useIsIdle();
  const state = (isHidden && 'hidden') || (isStopped && 'stopped') || (isIdle && 'idle') || 'live';
  // When the updates continue, don't make the user wait for a whole interval.
  useEffect(() => {
    if (state !== 'live') return;
    const isPolled = (answer: unknown) =>
      (answer as Answer<unknown> | undefined)?.pollAfter !== undefined;
    void client.invalidateQueries({
      queryKey: ['read'],
      predicate: ({ state: { data } }) => isPolled(data),
    });
  }, [state, client]);
  return useMemo(() => {
    const refresh = () => void client.invalidateQueries({ queryKey: ['read'] });
    return { state, setStopped, refresh };
  }, [state, client]);
}

function useIsHidden(): boolean {
  const [isHidden, setHidden] = useState(document.hidden);
  useEffect(() => {
    const update = () => setHidden(document.hidden);
    document.addEventListener('visibilitychange', update);
    return () => document.removeEventListener('visibilitychange', update);
  }, []);
  return isHidden;
}

function useIsIdle(): boolean {
  const [isIdle, setIdle] = useState(false);
  useEffect(() => {
    const listeners = new AbortController();
    let timer = 0;
    function restart() {
      setIdle(false);
      clearTimeout(timer);
      timer = window.setTimeout(() => setIdle(true), idleAfter);
    }
    restart();
    for (const input of ['pointerdown', 'pointermove', 'keydown', 'wheel', 'focus'])
      addEventListener(input, restart, { passive: true, signal: listeners.signal });
    return () => {
      listeners.abort();
      clearTimeout(timer);
    };
  }, []);
  return isIdle;
}
