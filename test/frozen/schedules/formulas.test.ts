// The names and formulas of dynamic schedules, including those that the dump doesn't reach. Never change an expected
// result here.

import { expect, it } from 'vitest';
import { createScheduleRowId, dynamicRowKey } from '../../../lib/core/stored/schedule-keys.ts';
import { listStoredNames } from '../support/stored-fields.ts';

it("keeps the key of a schedule's row, which depends on case, spaces and Unicode form", () => {
  expect(dynamicRowKey(createScheduleRowId('report', ' Ae\u0308 '))).toEqual({
    pk: 'schedule#report-b16eb342b90c5abbe0489a6fb1fa16cb',
    sk: 'schedule',
  });
});

it.each([
  ['SavedSettings', 'dynamic-row.ts', 'name key input tenant'],
  ['DynamicRow', 'dynamic-row.ts', 'incarnation savedAt startsAt replaced dueAt'],
  ['ReplacedTimes', 'dynamic-row.ts', 'startsAt replacedAt'],
  ['Timing', 'cron.ts', 'cron timeZone'],
  ['DueSchedules', 'due-schedules.ts', 'rowIds dueAt'],
])('%s has every name that it has stored', (type, file, names) => {
  const today = listStoredNames(`lib/jobs/schedules/${file}`, type);

  expect(today).toEqual(expect.arrayContaining(names.split(' ')));
});
