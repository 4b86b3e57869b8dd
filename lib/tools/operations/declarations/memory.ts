// The operations that show the contents of the queues and tables that `lanekeeper dev` simulates in memory.

import * as v from 'valibot';
import { textField } from '../fields.ts';
import { listWaitingMessages, requireMemory } from '../memory.ts';
import { defineList, defineView } from '../operation.ts';
import { listTableRows } from '../table-rows.ts';

const messages = defineView({
  name: 'messages',
  refresh: 'list',
  fields: {},
  read: async (source) => listWaitingMessages(requireMemory(source), source.backend.clock.now()),
});

const tables = defineList({
  name: 'tables',
  refresh: 'list',
  fields: {
    table: v.optional(textField({ label: 'Table', help: 'the table to show, if not the first' })),
    text: v.optional(textField({ label: 'Contains', help: 'only rows with this text in a value' })),
  },
  read: async (source, query) => listTableRows(requireMemory(source), query),
});

export const memoryOperations = [messages, tables] as const;
