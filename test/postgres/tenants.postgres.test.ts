import { defineJob, tenantAction } from 'lanekeeper';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { assembleParts } from '../../lib/local/assemble.ts';
import { startEnvironment } from '../../lib/local/start-local.ts';
import { enforceRoles, planRoles } from '../project/aws-rules/planned-roles.ts';
import { createShop, usePglite } from './support/shop.ts';

const { adapter } = usePglite();

it("postgres.submit gives a job its tenant, and drops a closed tenant's job", async () => {
  const { postgres } = createShop(adapter);
  const input = z.object({ shop: z.string() });
  const sync = defineJob({ name: 'sync', input, tenant: ({ shop }) => shop, async run() {} });
  const config = { postgres, jobs: [sync] };
  const denied: string[] = [];
  const wrapBackend = enforceRoles(planRoles(config), (text) => denied.push(text));
  await using local = startEnvironment(assembleParts(config, { wrapBackend }));
  const close = { key: 'uninstall', input: { tenant: 'acme', action: 'close' } } as const;
  await postgres.transaction((tx) => postgres.submit(tx, tenantAction, close));
  await local.runUntilIdle();

  await postgres.transaction(async (tx) => {
    for (const shop of ['acme', 'other'])
      await postgres.submit(tx, sync, { key: shop, input: { shop } });
  });

  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  expect(await local.jobs.list(sync).toArray()).toMatchObject([{ tenant: 'other' }]);
  expect(local.telemetry('outbox-dropped')).toMatchObject([{ failure: { code: 'tenant-closed' } }]);
  expect(denied).toEqual([]);
});
