// This file imports an optional SDK client, so load it with `importOptional`.

import { GetAccountSettingsCommand, type LambdaClient } from '@aws-sdk/client-lambda';
import type { DoctorContext } from './context.ts';
import { type Finding, formatAwsCommand, type Resource } from './finding.ts';

/**
 * Warns if full queues would leave no concurrency to the other functions. The default quota is 1,000, but a new account
 * often has 10 (Lambda developer guide, "Lambda quotas").
 *
 * `queueConcurrency` is the sum of the mappings' maximum concurrency.
 */
export async function checkConcurrency(
  { access }: DoctorContext,
  lambda: LambdaClient,
  queueConcurrency: number,
): Promise<readonly Finding[]> {
  if (queueConcurrency === 0) return [];
  const resource: Resource = { kind: 'quota', id: 'concurrent executions', names: [] };
  const { AccountLimit } = await access(resource, 'lambda:GetAccountSettings', () =>
    lambda.send(new GetAccountSettingsCommand({})),
  );
  const quota = AccountLimit?.ConcurrentExecutions ?? Infinity;
  if (queueConcurrency < quota) return [];
  const command = formatAwsCommand('service-quotas request-service-quota-increase', {
    'service-code': 'lambda',
    'quota-code': 'L-B99A9384',
    'desired-value': String(queueConcurrency + 1_000),
  });
  const message = `the account may run ${quota} invocations at once, and the queues may take ${queueConcurrency}. So a backlog can throttle all other functions, such as the relay. Lower maxConcurrency, or raise the quota: ${command}`;
  return [{ level: 'warning', code: 'concurrency-quota-low', message }];
}
