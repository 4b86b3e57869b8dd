import { formatNumber } from '../../../operations/format.ts';
import type { listTableRows } from '../../../operations/memory.ts';
import { Card } from '../components/card.tsx';
import { Table } from '../components/table.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

/** Shows the rows that the user's jobs, queues and consumers have written to tables in memory. */
export function TablesPage() {
  return (
    <>
      <Title text="Tables" />
      <Loaded poll={useRead('tables', {})}>
        {(tables) =>
          tables.length === 0 ? (
            <p>No job, queue or consumer uses a table.</p>
          ) : (
            tables.map((table) => <Rows key={table.name} {...table} />)
          )
        }
      </Loaded>
    </>
  );
}

function Rows({ name, count, columns, rows }: ReturnType<typeof listTableRows>[number]) {
  const shown = rows.length < count ? `the first ${rows.length} of ` : '';
  return (
    <Card title={name} note={`${shown}${formatNumber(count)} ${count === 1 ? 'row' : 'rows'}`}>
      {count > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls a wide table only with the focus
        <div class="rows" tabIndex={0}>
          <Table<readonly string[]>
            rows={rows}
            getKey={(row) => row.slice(0, 2).join(' ')}
            columns={columns.map((title, index) => ({ title, render: (row) => row[index] }))}
          />
        </div>
      )}
    </Card>
  );
}
