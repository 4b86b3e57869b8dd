/*
 * Drops the messages of closed tenants, for a queue that has the setting `tenant`. As dead letters, such messages would
 * raise an alarm that nobody can act on, and would keep a tenant's data beyond its erasure.
 *
 * We drop a message only after its work has been refused, instead of checking its tenant before the handler runs. So the
 * setting costs no request, and a message that reopens or erases a closed tenant is still handled.
 */

import type { Outcome } from '../batch/outcome.ts';
import type { Message } from '../batch/sqs-messages.ts';
import { describeMessage } from '../batch/telemetry.ts';
import { isFailure, settingFailure } from '../core/failures/failure.ts';
import { checkKeyText } from '../core/ids.ts';
import { toFields } from '../core/values/fields.ts';
import { callForValue } from '../jobs/definition/input-functions.ts';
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
   * Your handler runs until that call. The rest of its work is not done, and none of its `writes` are saved. If the
   * refused call also has an open tenant's job, the message fails as usual. `uses` must list a job with a `tenant`.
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

/**
 * Calls the user's function. We do that for every message and before the handler, so that a mistake in the function
 * shows before a tenant is closed, and the handler can't change the result.
 *
 * @throws Failure `tenant-invalid`
 */
export function findTenant({ tenant }: Delivery, message: Message<unknown>): string | undefined {
  if (tenant === undefined) return undefined;
  const subject = 'the tenant of a message';
  const found = callForValue(
    () => tenant(message),
    'tenant-invalid',
    subject,
    'a string or undefined',
  );
  return found === undefined ? undefined : checkKeyText(found, 'tenant-invalid', subject);
}

/** Whether the error has refused only the work of this tenant. Its closure must not cost another tenant a job. */
export function isOwnRefusal(error: unknown, tenant: string | undefined): tenant is string {
  if (tenant === undefined || !isFailure(error, 'tenant-closed')) return false;
  return error.facts['tenant'] === tenant && !error.facts['hasOpenTenants'];
}

export async function dropMessage(delivery: Delivery, tenant: string): Promise<Outcome> {
  const { backend, message } = delivery;
  // Without a record, a crash could make the message run after its group's later messages, once the tenant is open.
  const outcome = await recordSuccessIfNeeded(delivery);
  const at = backend.clock.now();
  backend.observe({ ...describeMessage(message), kind: 'message-dropped', at, tenant });
  // As for a duplicate, `handleBatch` runs again for the later messages, whose results may build on the lost writes.
  return outcome.kind === 'done' ? { ...outcome, duplicate: true } : outcome;
}
