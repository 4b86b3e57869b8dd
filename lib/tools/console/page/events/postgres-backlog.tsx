import { formatCommand } from '../../../operations/action.ts';
import { formatNumber } from '../../../operations/format.ts';
import type { WaitingGroup } from '../../../operations/postgres.ts';
import { Card } from '../components/card.tsx';
import { Unreadable } from '../components/read-result.tsx';
import { type Column, Table } from '../components/table.tsx';
import { NowContext, Time } from '../components/time.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';

const columns: readonly Column<WaitingGroup>[] = [
  { title: 'Queue or topic', render: ({ target }) => <span class="name">{target}</span> },
  { title: 'Group', render: ({ group }) => <span class="name">{group}</span> },
  { title: 'First message', class: 'wide tight', render: ({ id }) => <code>{id}</code> },
  { title: 'Last error', render: ({ block }) => block?.reason ?? '–' },
  {
    title: 'Next try',
    class: 'wide',
    render: ({ block }) => block && <Time time={block.retryAt} as="distance" />,
  },
  { title: 'Messages', class: 'number', render: ({ rows }) => formatNumber(rows) },
  {
    title: 'Age',
    class: 'number',
    render: ({ committedAt }) => <Time time={committedAt} as="age" />,
  },
];

/** It has a request of its own, so that a database that doesn't answer keeps nothing else from being shown. */
export function PostgresBacklog() {
  const { commandStyle } = useSource();
  const result = useRead('postgres', {}).answer?.data;
  if (result === undefined) return null;
  if (result.kind === 'failed')
    return <Unreadable subject="the outbox in PostgreSQL" reason={result.reason} />;
  const { database, groups, now } = result.value;
  return (
    <Card title="Outbox in PostgreSQL" note={`database ${database}, oldest first`}>
      <NowContext.Provider value={now}>
        {groups.length > 0 && <Table rows={groups} columns={columns} getKey={({ id }) => id} />}
      </NowContext.Provider>
      {groups.length === 0 && <p class="note">All messages are sent.</p>}
      {result.kind === 'cut-off' && <p class="note">More messages wait than these.</p>}
      {groups.some(({ block }) => block) && (
        <p class="note">
          The relay keeps trying. To give up on a message, run{' '}
          <code>{formatCommand(commandStyle, 'outbox drop ID --postgres')}</code>.
        </p>
      )}
    </Card>
  );
}
