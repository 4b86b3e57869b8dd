import type * as v from 'valibot';
import type { NamedJob } from '../../operations/jobs/actions/named-job.ts';
import { findJob } from '../../operations/jobs/find-job.ts';
import type { Action } from '../../operations/operation.ts';
import type { CommandResult } from '../command.ts';
import type { RiskyActionOptions } from '../confirm.ts';
import type { Deployment } from '../deployment.ts';
import { runAction } from '../run-action.ts';

/** Runs an action on one job. The output has the job's name and key, even if the request has only its id. */
export async function runJobAction<Schema extends v.GenericSchema>(
  deployment: Deployment,
  action: Action<string, Schema>,
  request: v.InferInput<Schema> & NamedJob,
  options: Partial<RiskyActionOptions>,
): Promise<CommandResult> {
  const { name, key } = await findJob(deployment.source, [request.job, request.key]);
  return runAction(deployment, action, request, { ...options, subject: { name, key } });
}
