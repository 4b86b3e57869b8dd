// The names and formulas of tenants, including those that the dump doesn't reach. Never change an expected result here.

import { expect, it } from 'vitest';
import { debounceRowKey } from '../../../lib/core/stored/debounce-keys.ts';
import { tenantIndex, tenantJobName } from '../../../lib/core/stored/names.ts';
import {
  bookmarkKey,
  formatTenantKey,
  hashTenant,
  tenantRowKey,
} from '../../../lib/core/stored/tenant-keys.ts';
import { listStoredNames } from '../support/stored-fields.ts';

it("keeps a tenant's keys, which depend on case, spaces and Unicode form", () => {
  const tenant = ' Ae\u0308 ';

  expect(tenantRowKey(tenant)).toEqual({
    pk: 'tenant#1508087070e05a47ceddf9a513b3993c',
    sk: 'tenant',
  });
  expect(formatTenantKey(tenant, 7)).toBe('tenant#1508087070e05a47ceddf9a513b3993c#7');
  expect(debounceRowKey('index', 'abc', hashTenant(tenant))).toEqual({
    pk: 'job#index-abc',
    sk: 'debounce#1508087070e05a47ceddf9a513b3993c',
  });
});

it("keeps a bookmark's key, whatever order the config lists the jobs in", () => {
  expect(bookmarkKey('page', ['report', 'export'], 7)).toEqual({
    pk: 'tenant-bookmark#566cad327bae0777898d863c0176daf2',
    sk: 'shard#7',
  });
});

it('keeps the index and the name of the built-in job', () => {
  expect(tenantIndex).toEqual({
    index: 'tenant',
    key: { pk: 'tenantKey', sk: 'incarnation' },
    sortKeyType: 'S',
    projects: ['closure'],
  });
  expect(tenantJobName).toBe('lanekeeper-tenant');
});

it.each([
  ['TenantFields', 'tenant tenantKey closure'],
  ['Closure', 'close erase'],
  ['TenantRow', 'status closing closed erasing erased closedAt cancelled remaining action'],
  ['ActionProgress', 'incarnation startedAt isQuiet pass'],
  ['Pass', 'startedAt shard after pk sk tenantKey incarnation found active cancelled'],
])('%s has every name that it has stored', (type, names) => {
  const today = listStoredNames('lib/jobs/row/tenant-row.ts', type);

  expect(today).toEqual(expect.arrayContaining(names.split(' ')));
});
