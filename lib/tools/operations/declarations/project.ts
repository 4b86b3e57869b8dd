// The operations that look at a whole project.

import { filterField, textField } from '../fields.ts';
import { search } from '../jobs/search.ts';
import { defineList, defineView } from '../operation.ts';
import { readOverview } from '../overview.ts';

export const overview = defineView({
  name: 'overview',
  command: { name: 'status', arguments: ['name'] as const },
  refresh: 'overview',
  fields: { name: filterField({ label: 'Name', help: 'only this job or queue' }) },
  read: (source, { name }) => readOverview(source, name),
});

const matches = defineList({
  name: 'search',
  refresh: 'list',
  fields: { text: textField({ label: 'Key, group or ID', help: 'it must match exactly' }) },
  read: (source, { text }) => search(source, text),
});

export const projectOperations = [overview, matches] as const;
