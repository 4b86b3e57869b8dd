import type { ComponentChildren } from 'preact';

export interface Column<Row> {
  readonly title: string;
  /** `number` aligns it to the right, and `tight` keeps it on one line. */
  readonly class?: string;
  /** Only screen readers get the title. */
  readonly isUntitled?: boolean;
  render(row: Row, index: number): ComponentChildren;
}

interface TableProps<Row> {
  readonly class?: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  /** Identifies a row, so that the row keeps the keyboard focus when a refresh of the data moves it. */
  getKey(row: Row): string;
}

/** A table scrolls if it is wider than its card. On a phone, a table with many columns lists each row's values instead. */
export function Table<Row>({ rows, columns, getKey, ...table }: TableProps<Row>) {
  return (
    <div class={columns.length > 3 ? 'table stacks' : 'table'}>
      <table class={table.class}>
        <thead class={columns.every((column) => column.isUntitled) ? 'untitled' : undefined}>
          <tr>
            {columns.map(({ title, isUntitled, class: className }) => (
              <th key={title} class={className}>
                {isUntitled ? <span class="spoken">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={getKey(row)}>
              {columns.map((column) => (
                <td
                  key={column.title}
                  class={column.class}
                  data-title={column.isUntitled ? undefined : column.title}
                >
                  {column.render(row, index)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
