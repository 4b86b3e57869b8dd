/*
 * Keeps the failed messages of a batch if we can't be sure that Lambda reads our list of them. run-batch.ts calls it.
 *
 * Lambda reads that list only if the event source mapping has `ReportBatchItemFailures`, which is off by default, and
 * which a function can't see. Without the setting, Lambda takes any response for the success of the whole batch. A
 * mapping is *known* if the function's environment says that it has the setting. Behind any other mapping, we fail the
 * invocation, because Lambda then delivers the batch again whatever the mapping's settings are.
 */

import type { Context, SQSRecord } from 'aws-lambda';
import { transient } from '../core/failures/failure.ts';
import { isMappingKnown, statementVariable } from '../core/resources/mapping-statement.ts';
import { findInvocationUrl, isOnLambda, post } from './runtime-api.ts';
import { isTestRecord } from './sqs-messages.ts';

/** @param record - names the queue or stream that the batch has come from */
export function isMappingUnknown(
  lambdaContext: Context,
  record: Pick<SQSRecord, 'eventSourceARN'>,
): boolean {
  // biome-ignore lint/style/noProcessEnv: a `fifoHandler` has no backend that could read the deployment's variables.
  const isKnown = isMappingKnown(process.env, record.eventSourceARN);
  return !isKnown && isOnLambda(lambdaContext) && !isTestRecord(record);
}

/**
 * Fails an invocation whose mapping is unknown.
 *
 * @throws Failure `batch-unfinished`, always
 */
export async function failInvocation(lambdaContext: Context): Promise<never> {
  const failure = transient(
    'batch-unfinished',
    `this invocation fails so that Lambda keeps its unfinished messages. To report them instead, turn on ReportBatchItemFailures in the event source mapping, and then set the environment variable ${statementVariable} to true`,
  );
  // The user's middleware may turn our error into a response, which Lambda would take for a success. So we report the
  // error to Lambda first. The middleware still sees it, and Lambda refuses the second result, which the runtime sends.
  const url = findInvocationUrl(lambdaContext);
  if (url) await post(`${url}/error`, { errorType: failure.name, errorMessage: failure.message });
  throw failure;
}
