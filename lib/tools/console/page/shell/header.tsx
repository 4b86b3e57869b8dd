import { useIsMutating } from '@tanstack/preact-query';
import { Lock } from 'lucide-preact';
import { formatAge, formatCount } from '../../../operations/format.ts';
import { Time } from '../components/time.tsx';
import { SubmitButton } from '../job/job-buttons.tsx';
import { useUpdates } from '../updates.ts';
import { type Freshness, useFreshness } from './freshness.ts';
import { useSource } from './source.ts';
import { SourceName } from './source-name.tsx';

export function Header() {
  const freshness = useFreshness();
  const source = useSource();
  const age = freshness ? <DataAge freshness={freshness} /> : <small class="end freshness" />;
  return (
    <header class="header">
      <SourceName />
      {source.kind === 'dev' && (
        <>
          {source.loadedAt !== undefined && (
            <small>
              code loaded <Time time={source.loadedAt} as="distance" />
            </small>
          )}
          {age}

          <SubmitButton />
        </>
      )}
      {source.kind === 'deployment' && (
        <>
          <Permission canWrite={source.canWrite} />
          {age}
          {freshness && <UpdateButton freshness={freshness} />}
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
function DataAge({ freshness }: { freshness: Freshness }) {
  const { kind, readUnits, pollAfter } = freshness;
  const { state } = useUpdates();
  const runningActions = useIsMutating({ mutationKey: ['action'] });
  const isUpdating = state === 'live' && kind === 'current' && pollAfter !== undefined;
  const isLive = isUpdating && readUnits === undefined;
  const facts = [
    isLive ? 'Live' : describeAge(freshness),
    kind === 'overdue' && state === 'live' && 'waiting for an answer',
    state === 'idle' && 'stopped after 15 min without input',
    kind === 'current' && readUnits !== undefined && formatCount(readUnits, 'read unit'),
    isUpdating && !isLive && `every ${formatAge(pollAfter)}`,
    runningActions > 0 && `${formatCount(runningActions, 'action')} running`,
  ];
  return (
    <small class="end freshness">
      <i class={isUpdating ? 'dot green' : 'dot amber'} />
      {facts.filter(Boolean).join(' · ')}
    </small>
  );
}

function describeAge({ kind, age }: Freshness): string {
  if (age === undefined) return kind === 'failed' ? 'A read has failed' : 'Reading…';
  if (kind === 'failed') return `A read has failed · what you see is ${formatAge(age)} old`;
  return `Read ${formatAge(age)} ago`;
}

function UpdateButton({ freshness }: { freshness: Freshness }) {
  const { state, setStopped, refresh } = useUpdates();
  const waitsForClick = freshness.pollAfter === undefined && freshness.kind !== 'reading';
  return (
    <>
      {waitsForClick && (
        <button type="button" onClick={refresh}>
          Read again
        </button>
      )}
      {(freshness.isPolling || state === 'stopped') && (
        <button type="button" onClick={() => setStopped(state !== 'stopped')}>
          {state === 'stopped' ? 'Resume updating' : 'Stop updating'}
        </button>
      )}
    </>
  );
}
