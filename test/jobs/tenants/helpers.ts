import * as v from 'valibot';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { type Job, type TenantActionInput, tenantAction } from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';

export const input = v.object({ shop: v.string(), text: v.optional(v.string()) });

export type Input = v.InferOutput<typeof input>;

/** The settings that all jobs of a shop share. */
export const ofShop = { input, tenant: ({ shop }: Input): string => shop } as const;

export const request = (shop: string, key: string, text = '') => ({ key, input: { shop, text } });

/** Submits an action, whose job key is the action's name followed by the tenant. */
export async function act(
  { jobs }: LocalEnvironment,
  action: TenantActionInput['action'],
  tenant = 'acme',
): Promise<void> {
  await jobs.submit(tenantAction, { key: `${action}/${tenant}`, input: { tenant, action } });
}

export const getStatus = async ({ jobs }: LocalEnvironment, job: Job, key: string) =>
  (await jobs.get(job, key))?.status;

export const getTenantStatus = async ({ jobs }: LocalEnvironment, tenant = 'acme') =>
  (await jobs.getTenant(tenant)).status;

/** Returns all rows of lanekeeper's two tables as one text. */
export async function dumpTables({ backend }: LocalEnvironment): Promise<string> {
  const scans = ['jobs', 'messages'].map((table) => Array.fromAsync(backend.store.scan(table)));
  return JSON.stringify(await Promise.all(scans));
}

/** Makes a job's row look as if it had been stored before the setting `tenant` was added. */
export async function forgetTenant(local: LocalEnvironment, job: Job, key: string): Promise<void> {
  const rowKey = jobRowKey(createJobId(job.name, key));
  await local.backend.store.commit([
    { table: 'jobs', key: rowKey, when: [], kind: 'update', remove: ['tenant', 'tenantKey'] },
  ]);
}
