import { createContext } from 'preact';
import { useContext, useEffect, useMemo, useState } from 'preact/hooks';

/** Decides whether the page reads again by itself. Each read of a deployment costs money. */
export interface Updates {
  /** `stopped` is the user's choice, and `idle` follows 15 minutes without input. */
  readonly state: 'live' | 'stopped' | 'idle' | 'hidden';
  /** Rises with each call of `refresh`. */
  readonly revision: number;
  /** Reads everything that is shown once more, as after an action. */
  refresh(): void;
  setStopped(isStopped: boolean): void;
}

export const UpdatesContext = createContext(undefined as unknown as Updates);

export const useUpdates = (): Updates => useContext(UpdatesContext);

const idleAfter = 15 * 60_000;

/** Creates the value of {@link UpdatesContext}. */
export function useUpdatesState(): Updates {
  const [isStopped, setStopped] = useState(false);
  const [revision, setRevision] = useState(0);
  const isHidden = useIsHidden();
  const isIdle = useIsIdle();
  const state = (isHidden && 'hidden') || (isStopped && 'stopped') || (isIdle && 'idle') || 'live';
  return useMemo(
    () => ({ state, revision, setStopped, refresh: () => setRevision((last) => last + 1) }),
    [state, revision],
  );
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
