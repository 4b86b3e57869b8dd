import { Play, Snowflake } from 'lucide-preact';
import { Card } from '../components/card.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { Activity } from './activity.tsx';
import { type PlaygroundState, usePlayground, useSend } from './use-playground.ts';

type Worker = PlaygroundState['workers'][number];

export function WorkersPage() {
  return (
    <>
      <Title text="Workers" />
      <Loaded poll={usePlayground()}>
        {({ workers, activity }) => (
          <div class="columns workers">
            <Card title="Sandboxes" note="A fault hits just before the worker’s next write">
              <Table rows={workers} columns={columns} getKey={({ name }) => name} />
            </Card>
            <Card title="Activity">
              <Activity activity={activity} />
            </Card>
          </div>
        )}
      </Loaded>
    </>
  );
}

const columns: readonly Column<Worker>[] = [
  { title: 'Worker', render: ({ name }) => <b>{name}</b> },
  { title: 'State', render: (worker) => <State {...worker} /> },
  { title: 'Works on', class: 'wide', render: ({ messages }) => messages.join(', ') },
  { title: 'Faults', isUntitled: true, render: (worker) => <FaultButtons {...worker} /> },
];

function State({ state, willFreeze, hasTimedOut }: Worker) {
  if (state === 'frozen')
    return (
      <span class="pill amber">
        <Snowflake />
        {hasTimedOut ? 'Frozen, replaced' : 'Frozen'}
      </span>
    );
  if (willFreeze) return <span class="pill amber">Will freeze</span>;
  if (state === 'working')
    return (
      <span class="pill blue">
        <Play />
        Working
      </span>
    );
  return <span class="pill grey">Idle</span>;
}

function FaultButtons({ name: worker, state, willFreeze }: Worker) {
  const send = useSend();
  const [kind, label] =
    state === 'frozen' || willFreeze
      ? (['thaw', 'Resume'] as const)
      : (['freeze', 'Freeze'] as const);
  const notice = `${worker} will crash before its next write.`;
  return (
    <div class="buttons">
      <button
        type="button"
        aria-label={`${label} ${worker}`}
        onClick={() => send({ kind: 'inject', fault: { kind, worker } })}
      >
        {label}
      </button>
      {state !== 'frozen' && (
        <button
          type="button"
          aria-label={`Crash ${worker}`}
          onClick={() => send({ kind: 'inject', fault: { kind: 'crash', worker } }, notice)}
        >
          Crash
        </button>
      )}
    </div>
  );
}
