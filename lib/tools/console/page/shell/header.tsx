import { Lock } from 'lucide-preact';
import { useEffect, useReducer } from 'preact/hooks';
import type { Duration } from '../../../../core/time.ts';
import { formatAge, formatCount } from '../../../operations/format.ts';
import { Time } from '../components/time.tsx';
import { SubmitButton } from '../job/job-buttons.tsx';
import { useUpdates } from '../updates.ts';
import type { LastRead } from './loaded.tsx';
import { useSource } from './source.ts';
import { SourceName } from './source-name.tsx';

export function Header({ lastRead }: { lastRead: LastRead | undefined }) {
  const source = useSource();
  return (
    <header class="header">
      <SourceName />
      {source.kind === 'dev' && (
        <>
          {source.loadedAt !== undefined && (
            <small class="wide">
              code loaded <Time time={source.loadedAt} as="distance" />
            </small>
          )}
          <Freshness lastRead={lastRead} />
          <span class="wide">
            <SubmitButton />
          </span>
        </>
      )}
      {source.kind === 'deployment' && (
        <>
          <Permission canWrite={source.canWrite} />
          <Freshness lastRead={lastRead} />
          <UpdateButton lastRead={lastRead} />
        </>
      )}
    </header>
  );
}

function Permission({ canWrite }: { canWrite: boolean }) {
  if (canWrite) return <span class="pill red">Changes allowed</span>;
  return (
    <span class="pill" title="Start the console with --write to allow changes">
      <Lock />
      Read-only
    </span>
  );
}

/** Says how old the data is, and what reading it costs. */
function Freshness({ lastRead }: { lastRead: LastRead | undefined }) {
  const { state } = useUpdates();
  useRenderEverySecond();
  if (lastRead === undefined) return <small class="end" />;
  const isLive = state === 'live' && !lastRead.hasFailed;
  const age = formatAge((performance.now() - lastRead.receivedAt) as Duration);
  return (
    <small class="end">
      <i class={isLive ? 'dot green' : 'dot amber'} />
      {isLive && lastRead.readUnits === undefined ? 'Live' : `Read ${age} ago`}
      {state === 'idle' && ' · stopped after 15 min without input'}
      {isLive && lastRead.readUnits !== undefined && (
        <span class="wide">
          {` · ${formatCount(lastRead.readUnits, 'read unit')}`}
          {lastRead.pollAfter && ` · every ${formatAge(lastRead.pollAfter)}`}
        </span>
      )}
    </small>
  );
}

function useRenderEverySecond(): void {
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    const timer = setInterval(render, 1_000);
    return () => clearInterval(timer);
  }, []);
}

function UpdateButton({ lastRead }: { lastRead: LastRead | undefined }) {
  const { state, setStopped, refresh } = useUpdates();
  if (lastRead && lastRead.pollAfter === undefined)
    return (
      <button type="button" onClick={refresh}>
        Read again
      </button>
    );
  return (
    <button type="button" onClick={() => setStopped(state !== 'stopped')}>
      {state === 'stopped' ? 'Resume updating' : 'Stop updating'}
    </button>
  );
}
