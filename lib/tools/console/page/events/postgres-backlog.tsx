import { formatNumber } from '../../../operations/format.ts';
import type { WaitingGroup } from '../../../operations/postgres.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { Card } from '../components/card.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { NowContext, Time } from '../components/time.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

const columns: readonly Column<WaitingGroup>[] = [
  { title: 'Queue or topic', render: ({ target }) => <span class="name">{target}</span> },
  { title: 'Group', render: ({ group }) => <span class="name">{group}</span> },
  { title: 'First message', class: 'tight', render: ({ id }) => <code>{id}</code> },
  { title: 'Last error', render: ({ block }) => block?.reason ?? '–' },
  {
    title: 'Next try',
    class: 'tight',
    render: ({ block }) => block && <Time time={block.retryAt} as="distance" />,
  },
  { title: 'Messages', class: 'number', render: ({ rows }) => formatNumber(rows) },
  {
    title: 'Age',
    class: 'number',
    render: ({ committedAt }) => <Time time={committedAt} as="age" />,
  },
  {
    title: 'Actions',
    class: 'number',
    isUntitled: true,
    render: ({ id }) => <ActionButton operation="postgres/drop" label="Drop" request={{ id }} />,
  },
];

/** It has a request of its own, so that a database that doesn't answer keeps nothing else from being shown. */
export function PostgresBacklog() {
  const list = useListAddress('postgres', { prefix: 'postgres' });
  const { target, group } = list.request;
  const poll = useRead('postgres', list.request);
  const database = poll.answer?.data.database;
  const empty = (target ?? group) ? 'No waiting message matches.' : 'All messages are sent.';
  return (
    <Card title="Outbox in PostgreSQL" note={database && `database ${database}, oldest first`}>
      <Filters list={list} />
      <Loaded poll={poll}>
        {(page) => (
          <NowContext.Provider value={page.now}>
            <Paged list={list} page={page} empty={empty}>
              {(groups) => <Table rows={groups} columns={columns} getKey={({ id }) => id} />}
            </Paged>
          </NowContext.Provider>
        )}
      </Loaded>
    </Card>
  );
}
