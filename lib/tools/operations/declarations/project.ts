// The operations that look at a whole project.

import * as v from 'valibot';
import { search } from '../jobs/search.ts';
import { defineView } from '../operation.ts';
import { readOverview } from '../overview.ts';

const overview = defineView({
  name: 'overview',
  refresh: 'overview',
  fields: {},
  read: (source) => readOverview(source),
});

const searchView = defineView({
  name: 'search',
  refresh: 'list',
  fields: { text: v.string() },
  read: (source, { text }) => search(source, text),
});

export const projectOperations = [overview, searchView] as const;
