// Validates a job's `tenant` setting, and the tenants that it returns.

import { checkKeyText } from '../../core/ids.ts';
import { findKey, invalidSetting } from './input-functions.ts';

/** The user's function that returns the tenant for a job's validated input. */
export type GetTenant = (input: unknown) => string;

/** @throws Failure `setting-invalid` */
export function resolveTenant(jobName: string, setting: unknown): GetTenant | undefined {
  if (setting === undefined || typeof setting === 'function') return setting as GetTenant;
  throw invalidSetting(jobName, 'tenant', 'a function', setting);
}

/** Returns `undefined` if the job doesn't have the setting. @throws Failure `tenant-invalid` */
export function chooseTenant(getTenant: GetTenant | undefined, input: unknown): string | undefined {
  return getTenant && findKey(getTenant, input, 'tenant-invalid', 'the tenant of a job');
}

/** @throws Failure `tenant-invalid` */
export const checkTenant = (tenant: unknown): string =>
  checkKeyText(tenant, 'tenant-invalid', 'a tenant');
