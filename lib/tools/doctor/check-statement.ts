/*
 * The check of `lanekeeper doctor` for a function's *statement*: the environment variable which says that all of the
 * function's event source mappings have `ReportBatchItemFailures`. A handler believes that statement (see
 * batch/unknown-mapping.ts), so Lambda drops the failed messages if it is false.
 *
 * This file imports an optional SDK client, so load it with `import(…).catch(explainMissingClients)`.
 */

import {
  LambdaClient,
  type EventSourceMappingConfiguration as MappingSettings,
  paginateListEventSourceMappings,
} from '@aws-sdk/client-lambda';
import type { NameMap } from '../../aws/settings.ts';
import { isMappingKnown, statementVariable } from '../../core/resources/mapping-statement.ts';
import { formatCount } from '../operations/format.ts';
import { parseFunctionName, readFunction } from './check-functions.ts';
import type { DoctorContext } from './context.ts';
import {
  collectFindings,
  createFinding,
  type DoctorReport,
  type Finding,
  formatAwsCall,
  type Resource,
} from './finding.ts';

/** Checks a function that the user has deployed with their own tool. `id` is its name or its ARN. */
export async function checkOwnFunction(context: DoctorContext, id: string): Promise<DoctorReport> {
  const lambda = new LambdaClient(context.config);
  const handler: Resource = { kind: 'function', id, names: [] };
  // This also fails for a function that doesn't exist.
  await readFunction(context, lambda, handler);
  const mappings = await listMappings(context, lambda, [handler]);
  const problem = 'has no event source mapping, so nothing was checked';
  return {
    findings:
      mappings.length === 0
        ? [createFinding(handler, 'mapping-missing', problem, 'warning')]
        : await checkStatements(context, lambda, mappings),
    checked: [`${formatCount(mappings.length, 'event source mapping')} of the function ${id}`],
  };
}

/**
 * Checks the mappings that the user has added to the functions of a deployment. It reports only false statements,
 * because a mapping that is unknown to its function can't lose a message.
 */
export async function checkAddedMappings(
  context: DoctorContext,
  lambda: LambdaClient,
  handlers: readonly Resource[],
): Promise<readonly Finding[]> {
  const ownIds = Object.values(context.mappings);
  const mappings = await listMappings(context, lambda, handlers);
  const added = mappings.filter(({ UUID = '' }) => !ownIds.includes(UUID));
  const findings = await checkStatements(context, lambda, added);
  return findings.filter(({ code }) => code !== 'mapping-unknown');
}

/**
 * We filter the account's mappings ourselves, so that we also find those of the functions' aliases and versions. Lambda
 * lists a deleted mapping for a while, and we leave it out.
 */
async function listMappings(
  { access }: DoctorContext,
  client: LambdaClient,
  handlers: readonly Resource[],
): Promise<readonly MappingSettings[]> {
  const [first] = handlers;
  if (first === undefined) return [];
  const pages = await access(first, 'lambda:ListEventSourceMappings', () =>
    Array.fromAsync(paginateListEventSourceMappings({ client }, {})),
  );
  const names = handlers.map(({ id }) => parseFunctionName(id));
  return pages
    .flatMap(({ EventSourceMappings = [] }) => EventSourceMappings)
    .filter(({ State }) => State !== 'Deleting')
    .filter(({ FunctionArn = '' }) => names.includes(parseFunctionName(FunctionArn)));
}

/** Each version of a function has its own variables, so we read those of the version that a mapping invokes. */
async function checkStatements(
  context: DoctorContext,
  lambda: LambdaClient,
  mappings: readonly MappingSettings[],
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const mapping of mappings) {
    const handler: Resource = { kind: 'function', id: mapping.FunctionArn ?? '', names: [] };
    const check = readFunction(context, lambda, handler).then(({ variables }) =>
      judgeStatement(mapping, variables),
    );
    // An alias that we can't read must not hide the false statement of another.
    findings.push(...(await collectFindings([check], 'warning')));
  }
  return findings;
}

/** Compares one mapping with the statement in the environment variables of its function. */
export function judgeStatement(mapping: MappingSettings, variables: NameMap): readonly Finding[] {
  const { UUID = '', EventSourceArn, FunctionResponseTypes = [] } = mapping;
  const resource: Resource = { kind: 'mapping', id: UUID, names: [] };
  if (!isMappingKnown(variables, EventSourceArn)) {
    const problem = `is unknown to its function, so each failed message fails the whole invocation. Turn on ReportBatchItemFailures in all of the function's mappings, and then set its environment variable ${statementVariable} to true`;
    return [createFinding(resource, 'mapping-unknown', problem, 'warning')];
  }
  const falseStatement = `although its function's ${statementVariable} says that it reports failures, so Lambda treats failed records as processed`;
  if (!FunctionResponseTypes.includes('ReportBatchItemFailures')) {
    const problem = `doesn't have ReportBatchItemFailures, ${falseStatement}. Turn that setting on`;
    const call = formatAwsCall('lambda update-event-source-mapping', {
      uuid: UUID,
      'function-response-types': 'ReportBatchItemFailures',
    });
    const finding = createFinding(resource, 'mapping-partial-responses-off', problem);
    return [{ ...finding, repair: [call] }];
  }
  // Only a mapping for Kafka has topics. Lambda reads its response only in the provisioned mode (developer guide,
  // "Configuring error handling controls for Kafka event sources").
  if (!mapping.Topics?.length || mapping.ProvisionedPollerConfig?.MinimumPollers) return [];
  const problem = `reads Kafka without the provisioned mode, ${falseStatement}. Remove that variable, or turn on the provisioned mode`;
  return [createFinding(resource, 'mapping-partial-responses-off', problem)];
}
