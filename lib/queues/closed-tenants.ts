/*
 * Drops the messages of closed tenants, for a queue that has the setting `tenant`. As dead letters, such messages would
 * raise an alarm that nobody can act on, and would keep a tenant's data beyond its erasure.
 *
 * We drop a message only after its work has been refused, instead of checking its tenant before the handler runs. So the
 * setting costs no request, and a message that reopens or erases a closed tenant is still handled.
 */

import type { Outcome } from '../batch/outcome.ts';
import type { Message } from '../batch/sqs-messages.ts';
import { isFailure, settingFailure } from '../core/failures/failure.ts';
import { toFields } from '../core/values/fields.ts';
import type { Usable } from '../jobs/tables/uses.ts';
import type { Delivery } from './process-message.ts';
import { recordSuccessIfNeeded } from './redelivery.ts';

/** The `tenant` setting of a queue. */
export interface TenantSetting<Body> {
  /**
   * Returns the tenant to which a message belongs, or `undefined` if it belongs to none or to several. The message is
   * dropped instead of becoming a dead letter if it fails with `tenant-closed` for that tenant, because your handler or
   * its `writes` have submitted, scheduled or retried one of the tenant's jobs.
   *
   * Your handler still runs until that call, and none of its `writes` are saved. `uses` must list a job with a `tenant`.
   *
   * @default such a message fails permanently, so `poison` applies to it
   */
  readonly tenant?: (message: Message<Body>) => string | undefined;
}

/** @throws Failure `setting-invalid` */
export function checkTenantSetting(owner: string, tenant: unknown, uses: readonly Usable[]): void {
  if (tenant === undefined) return;
  if (typeof tenant !== 'function')
    throw settingFailure(
      `the setting "tenant" of ${owner} must be a function, such as ({ body }) => body.shopId, got ${JSON.stringify(tenant)}`,
    );
  if (uses.some((used) => used.kind === 'job' && toFields(used)['tenant'] !== undefined)) return;
  throw settingFailure(
    `the setting "tenant" of ${owner} has no effect, because a message is dropped only when a closed tenant's job is refused, and no job in "uses" has a "tenant". Move the tenant's work into such a job, or remove the setting`,
  );
}

/** Returns the outcome of a dropped message, or `undefined` if the error has to be treated as any other. */
export async function dropIfTenantClosed(
  delivery: Delivery,
  message: Message<unknown>,
  error: unknown,
): Promise<Outcome | undefined> {
  if (!isFailure(error, 'tenant-closed')) return undefined;
  const closedTenant = delivery.tenant?.(message);
  // Another tenant's closure must not cost this tenant its message.
  if (closedTenant === undefined || closedTenant !== error.facts['tenant']) return undefined;
  // Without a record, a crash could make the message run after its group's later messages, once the tenant is open.
  const outcome = await recordSuccessIfNeeded(delivery);
  return outcome.kind === 'done' ? { ...outcome, closedTenant } : outcome;
}
