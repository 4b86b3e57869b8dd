// Checks each call in memory against the role that lib/plan gives its function.
//
// iam-simulate is too slow for that, so this file evaluates the few kinds of statements that a plan has.
// roles-and-runtime.emulator.test.ts lets iam-simulate judge a sample of the same calls.

import { queueNameFromArn } from '../../../lib/batch/sqs-messages.ts';
import { targets } from '../../../lib/core/stored/names.ts';
import type { WrapBackend } from '../../../lib/local/compute/sandbox.ts';
import { toFunctionName } from '../../../lib/local/local-topology.ts';
import {
  ownQueueName,
  type Resource,
  type Statement,
} from '../../../lib/plan/access/statements.ts';
import type { Config } from '../../../lib/plan/config/config.ts';
import { describeDefinitions } from '../../../lib/plan/config/describe-config.ts';
import { isScheduled } from '../../../lib/plan/config/project.ts';
import { addTenantWorker } from '../../../lib/plan/config/tenants.ts';
import { createPlan, type PlannedFunction, type PlanSettings } from '../../../lib/plan/plan.ts';
import type { AccessRequest } from './iam.ts';
import { recordRequests } from './port-requests.ts';

interface Role extends Pick<PlannedFunction, 'id' | 'targets' | 'statements'> {
  /** The name of its queue in memory. */
  readonly localName?: string;
}

/** By the name of the function in memory. */
export type Roles = Readonly<Record<string, Role | undefined>>;

export function planRoles(config: Config, settings?: PlanSettings): Roles {
  const description = describeDefinitions(addTenantWorker(config));
  const schedulesEntry = description.jobs.some(isScheduled) ? 'entry' : undefined;
  const project = { ...description, file: '', entries: {}, handWritten: [], schedulesEntry };
  const { workers, builtIns } = createPlan(project, settings);
  return {
    ...builtIns,
    [targets.wakeUps]: builtIns.timer,
    [targets.dueSchedules]: builtIns.schedules,
    ...Object.fromEntries(workers.map((worker) => [toFunctionName(worker.localName), worker])),
  };
}

/**
 * Calls `deny` for each request that its function's role doesn't allow. Throwing AWS's error instead would prove less,
 * because the relay or the timer makes up for most failed requests. The calls of the test itself are not checked.
 */
export function enforceRoles(roles: Roles, deny: (violation: string) => void): WrapBackend {
  const policies = new Map<string, Policy>();
  return (backend, name) => {
    if (name === 'outside') return backend;
    return recordRequests(backend, (request) => {
      const allows = policies.get(name) ?? compilePolicy(roles[name]);
      policies.set(name, allows);
      if (allows(request)) return;
      const { action, resource, keys = [] } = request;
      deny(`the role of ${name} doesn't allow ${action} on ${[resource, ...keys].join(' ')}`);
    });
  };
}

type Policy = (request: AccessRequest) => boolean;

function compilePolicy(role: Role | undefined): Policy {
  if (role === undefined) return () => false;
  const statements = role.statements.map((statement) => compileStatement(statement, role));
  return (request) => {
    const resource = findResource(request, role);
    return statements.some((allows) => allows(request, resource));
  };
}

function compileStatement({ actions, resources, conditions = {} }: Statement, role: Role) {
  const coversResource = compilePatterns(resources.map(formatResource), role);
  const checks = Object.entries(conditions).map(([operator, values]) => {
    const { 'dynamodb:LeadingKeys': patterns = [], ...others } = values;
    const quantifier = quantifiers[operator];
    if (quantifier === undefined || Object.keys(others).length > 0)
      throw new Error(`teach planned-roles.ts the condition ${operator} ${Object.keys(values)}`);
    const matches = compilePatterns(patterns, role);
    return (keys: readonly string[]) => keys[quantifier](matches);
  });
  return ({ action, keys = [] }: AccessRequest, resource: string) =>
    actions.includes(action) && coversResource(resource) && checks.every((check) => check(keys));
}

const quantifiers: Readonly<Record<string, 'every' | 'some'>> = {
  'ForAllValues:StringLike': 'every',
  'ForAnyValue:StringLike': 'some',
};

/** As in IAM, `*` stands for any text and `?` for one character. */
function compilePatterns(patterns: readonly string[], { localName = '' }: Role) {
  const sources = patterns.map((pattern) =>
    pattern
      .replaceAll(ownQueueName, localName)
      .replace(/[.+^$|\\(){}[\]]/g, '\\$&')
      .replaceAll('?', '.')
      .replaceAll('*', '.*'),
  );
  const expression = new RegExp(`^(?:${sources.join('|')})$`, 's');
  return (text: string) => expression.test(text);
}

function formatResource(resource: Resource): string {
  if (resource.kind === 'any') return '*';
  if (resource.kind === 'objects') return `objects ${resource.pattern}`;
  if (resource.kind === 'index') return `table ${resource.name}/index/${resource.index}`;
  return 'name' in resource ? `${resource.kind} ${resource.name}` : resource.kind;
}

/** Names the resource of a request as {@link formatResource} does. A function can't send to a target that it wasn't given. */
function findResource({ action, resource }: AccessRequest, role: Role): string {
  if (action.startsWith('dynamodb:')) return `table ${resource}`;
  if (action.startsWith('s3:'))
    return action === 's3:ListBucket' ? 'bucket' : `objects ${resource}`;
  if (resource === targets.deadLetters) return `dead-letters ${role.id}`;
  if (resource.startsWith('arn:') && queueNameFromArn(resource) === role.localName)
    return `queue ${role.id}`;
  const target = role.targets[resource];
  return target === undefined ? 'unknown' : formatResource(target);
}
