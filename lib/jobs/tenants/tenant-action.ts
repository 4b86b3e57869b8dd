// Declares the built-in job that closes, erases and reopens a tenant. tenant-worker.ts has its code.

import { tenantJobName } from '../../core/stored/names.ts';
import { toFields } from '../../core/values/fields.ts';
import type { Issue, Schema } from '../../core/values/schema.ts';
import { declareJob, type JobDeclaration } from '../declare-job.ts';
import { checkTenant } from '../definition/tenant-settings.ts';

const tenantActions = ['close', 'erase', 'reopen'] as const;

/** The input of {@link tenantAction}. */
export type TenantActionInput = {
  /** The tenant, as the setting `tenant` of your jobs returns it. */
  readonly tenant: string;
  /**
   * - `close` refuses the tenant's new jobs, and cancels its unfinished jobs and the failed jobs that block a group.
   * - `erase` closes the tenant, and deletes all its jobs with their files and errors. It takes one to two days.
   * - `reopen` lets the tenant have jobs again.
   */
  readonly action: 'close' | 'erase' | 'reopen';
};

/** The output of {@link tenantAction}. */
export type TenantActionOutput = {
  /** Roughly how many jobs were cancelled because the tenant was closed. */
  readonly cancelled: number;
  /**
   * For `erase`, the places that may still hold the tenant's data because an erasure can't reach them. Each entry is a
   * sentence that also says how to remove that data. The list is empty for the other actions.
   */
  readonly notErased: readonly string[];
};

const inputSchema: Schema<TenantActionInput, TenantActionInput> = {
  '~standard': {
    version: 1,
    vendor: 'lanekeeper',
    validate(value) {
      const { tenant, action } = toFields(value);
      const issues = [...findTenantIssues(tenant), ...findActionIssues(action)];
      return issues.length > 0 ? { issues } : { value: { tenant, action } as TenantActionInput };
    },
  },
};

function findTenantIssues(tenant: unknown): readonly Issue[] {
  try {
    checkTenant(tenant);
    return [];
  } catch (error) {
    return [{ path: ['tenant'], message: (error as Error).message }];
  }
}

function findActionIssues(action: unknown): readonly Issue[] {
  if (tenantActions.some((each) => each === action)) return [];
  return [{ path: ['action'], message: `expected one of ${tenantActions.join(', ')}` }];
}

/**
 * The built-in job that closes, erases or reopens a tenant. lanekeeper deploys it if one of your jobs has the setting
 * `tenant`, so don't add it to your config. List it in the `uses` of the code that submits it.
 *
 * A tenant's actions run one after the other, in the order of their submission. Give each action its own job key, such
 * as the id of the webhook that has asked for it, because a repeated key is ignored for 36 days.
 *
 * An erasure fails with `tenant-not-erased` if jobs remain after three days, or if some jobs were stored without their
 * tenant and need `lanekeeper reindex`. The tenant's later actions then wait until you retry or cancel the erasure.
 *
 * @example
 * await jobs.submit(tenantAction, { key: webhookId, input: { tenant: shopId, action: 'close' } });
 */
export const tenantAction = declareJob({
  name: tenantJobName,
  input: inputSchema,
  group: { key: ({ tenant }) => tenant, onFailure: 'block' },
}) as unknown as JobDeclaration<
  'lanekeeper-tenant',
  TenantActionInput,
  TenantActionInput,
  TenantActionOutput,
  unknown
>;
