// The operations that show the contents of the queues and tables that `lanekeeper dev` simulates in memory.

import { listTableRows, listWaitingMessages, requireMemory } from '../memory.ts';
import { defineView } from '../operation.ts';

const messages = defineView({
  name: 'messages',
  refresh: 'list',
  fields: {},
  read: async (source) => listWaitingMessages(requireMemory(source), source.backend.clock.now()),
});

const tables = defineView({
  name: 'tables',
  refresh: 'list',
  fields: {},
  read: async (source) => listTableRows(requireMemory(source)),
});

export const memoryOperations = [messages, tables] as const;
