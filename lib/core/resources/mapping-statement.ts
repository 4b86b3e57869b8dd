/*
 * A function's *statement* is the environment variable which says that its event source mappings have
 * `ReportBatchItemFailures`. A handler believes it (see batch/unknown-mapping.ts), and `lanekeeper doctor` verifies it.
 */

/**
 * Holds the statement. Users set it to `true` if it covers all of the function's mappings. Our CDK constructs and our
 * Terraform module default it to `ownQueueStatement`.
 */
export const statementVariable = 'LANEKEEPER_REPORTS_FAILURES';

/** Holds the ARN of the queue for which our constructs or our Terraform module have created the function's mapping. */
export const ownQueueVariable = 'LANEKEEPER_QUEUE_ARN';

/**
 * Limits the statement to the queue in `ownQueueVariable`, because somebody may add another mapping, for example in the
 * AWS console to process the dead letters. If that variable is missing, the statement covers all mappings.
 */
export const ownQueueStatement = 'own-queue';

/** Whether the statement in a function's `variables` covers the mapping of the queue or stream with the ARN `source`. */
export function isMappingKnown(
  variables: Readonly<Record<string, string | undefined>>,
  source: string | undefined,
): boolean {
  const { [statementVariable]: statement, [ownQueueVariable]: ownQueue = source } = variables;
  return statement === 'true' || (statement === ownQueueStatement && source === ownQueue);
}
