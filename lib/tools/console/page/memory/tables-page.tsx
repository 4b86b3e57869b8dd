import { formatCount } from '../../../operations/format.ts';
import type { TableRows } from '../../../operations/table-rows.ts';
import { Card } from '../components/card.tsx';
import { Filters, type ListAddress, Paged, useListAddress } from '../components/list.tsx';
import { Table } from '../components/table.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

/** Shows the rows that the user's jobs, queues and consumers have written to tables in memory. */
export function TablesPage() {
  const list = useListAddress('tables');
  const poll = useRead('tables', list.request);
  const { tables, table: shown } = poll.answer?.data ?? {};
  return (
    <>
      <Title text="Tables" />
      <Filters list={list} omit={['table']}>
        <nav class="tabs" aria-label="Tables">
          {tables?.map((table) => (
            <a
              key={table}
              href={list.toAddress({ table, text: undefined })}
              aria-current={table === shown ? 'true' : undefined}
            >
              {table}
            </a>
          ))}
        </nav>
      </Filters>
      <Loaded poll={poll}>{(page) => <Rows list={list} page={page} />}</Loaded>
    </>
  );
}

function Rows({ list, page }: { list: ListAddress<'tables'>; page: TableRows }) {
  const { table, count, columns } = page;
  if (table === undefined) return <p>No job, queue or consumer uses a table.</p>;
  const isFiltered = list.request.text !== undefined;
  return (
    <Card title={table} note={formatCount(count, isFiltered ? 'matching row' : 'row')}>
      <Paged list={list} page={page} empty={isFiltered ? 'No row matches.' : 'The table is empty.'}>
        {(rows) => (
          <Table<TableRows['items'][number]>
            class="rows"
            rows={rows}
            getKey={(row) => row.slice(0, 2).join(' ')}
            columns={columns.map((title, index) => ({
              title,
              render: (row) => row[index] ?? <small>missing</small>,
            }))}
          />
        )}
      </Paged>
    </Card>
  );
}
