import { transient } from '../core/failures/failure.ts';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
import { type Duration, minutes } from '../core/time.ts';
import { toFields } from '../core/values/fields.ts';
import { tryParseJson } from '../core/values/json.ts';

/** Returns the URI of the ECS agent, or `undefined` outside ECS. */
export function findEcsAgent(): string | undefined {
  return process.env['ECS_AGENT_URI'];
}

/**
 * Protects this ECS task from scale-in and deployments for a time. Zero ends the protection.
 * See "Amazon ECS task scale-in protection endpoint" in the ECS developer guide.
 */
export async function setTaskProtection(agentUri: string, duration: Duration): Promise<void> {
  const ExpiresInMinutes = Math.ceil(duration / minutes(1));
  const state =
    duration > 0 ? { ProtectionEnabled: true, ExpiresInMinutes } : { ProtectionEnabled: false };
  const response = await fetch(`${agentUri}/task-protection/v1/state`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(state),
    signal: AbortSignal.timeout(durations.requestTimeout),
  });
  const { failure, error } = toFields(tryParseJson(await response.text()));
  if (response.ok && !failure && !error) return;
  const reason = toFields(failure)['Reason'] ?? toFields(error)['Code'] ?? response.status;
  const advice =
    reason === 'DEPLOYMENT_BLOCKED'
      ? 'The service has more protected tasks than its desired count, so ECS may stop this task. To keep it running, raise the desired count'
      : 'Check that the task belongs to a service, and that its role may call ecs:UpdateTaskProtection';
  throw transient(
    'protection-refused',
    `ECS did not change the task's protection (${reason}). ${advice}`,
  );
}
