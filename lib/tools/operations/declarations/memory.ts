// The operations that show the contents of the tables that `lanekeeper dev` simulates in memory.

import { filterField } from '../fields.ts';
import { requireMemory } from '../memory.ts';
import { defineList } from '../operation.ts';
import { listTableRows } from '../table-rows.ts';

const tables = defineList({
  name: 'tables',
  refresh: 'list',
  fields: {
    table: filterField({ label: 'Table', help: 'the table to show, if not the first' }),
    text: filterField({ label: 'Contains', help: 'only rows with this text in a value' }),
  },
  read: async (source, query) => listTableRows(requireMemory(source), query),
});

export const memoryOperations = [tables] as const;
