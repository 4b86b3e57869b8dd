// Takes each grant away in turn, and replays the calls without it.
//
// lib/plan gives all roles of a kind the same grants, only with other names. So a grant here is one action on one kind of
// resource, or one kind of partition key, and it is taken from all roles of a kind at once.

import { findRefused, type Statement, type Trial } from './iam.ts';
import type { Replay } from './replay.ts';

/** Returns the grants without which every call is still allowed. */
export async function findUnneededGrants(replays: readonly Replay[]): Promise<string[]> {
  const all = new Set<string>();
  const needed = new Set<string>();
  for (const { trials, resourcePolicies } of replays) {
    const removals = trials.flatMap(listRemovals).filter(({ grant }) => !needed.has(grant));
    const refused = await findRefused(removals, resourcePolicies);
    for (const [index, { grant }] of removals.entries()) {
      all.add(grant);
      if (refused[index]?.length) needed.add(grant);
    }
  }
  return [...all].filter((grant) => !needed.has(grant)).sort();
}

type Removal = Trial & { readonly grant: string };

/** To save time, a removal gets only the requests that could depend on its grant. */
function listRemovals({ principal, statements: merged, requests }: Trial): readonly Removal[] {
  const statements = merged.flatMap(splitStatement);
  const role = nameRole(principal);
  const ofActions = [...new Set(statements.flatMap(nameAction))].map((name) => ({
    principal,
    grant: `${role}: ${name}`,
    statements: statements.filter((statement) => !nameAction(statement).includes(name)),
    requests: requests.filter(({ action }) => action.startsWith(name.replace(/[* ].*/, ''))),
  }));
  const ofKeys = [...new Set(statements.flatMap(nameKeys))].map((name) => ({
    principal,
    grant: `${role}: ${name}`,
    statements: statements.flatMap((statement) => removeKeys(statement, name)),
    requests: requests.filter(
      ({ resource, keys = [] }) => keys.length > 0 && name.endsWith(nameKeyOwner(resource)),
    ),
  }));
  return [...ofActions, ...ofKeys];
}

/** Returns a statement for each action and each kind of resource. */
function splitStatement(statement: Statement): readonly Statement[] {
  const resources = [statement.Resource].flat();
  return [...new Set(resources.map(nameResource))].flatMap((kind) => {
    const Resource = resources.filter((resource) => nameResource(resource) === kind);
    return [statement.Action].flat().map((Action) => ({ ...statement, Action, Resource }));
  });
}

function nameAction({ Effect, Action, Resource }: Statement): readonly string[] {
  return Effect === 'Allow' ? [`${Action} on ${nameResource(String(Resource[0]))}`] : [];
}

const [allKeys, leadingKeys] = ['ForAllValues:StringLike', 'dynamodb:LeadingKeys'];

const listKeys = ({ Condition }: Statement) => [Condition?.[allKeys]?.[leadingKeys] ?? []].flat();

function nameKeys(statement: Statement): readonly string[] {
  const resource = nameKeyOwner(String(statement.Resource[0]));
  return listKeys(statement).map((key) => `keys ${nameKey(key)} in ${resource}`);
}

function removeKeys(statement: Statement, name: string): readonly Statement[] {
  const names = nameKeys(statement);
  if (!names.includes(name)) return [statement];
  const rest = listKeys(statement).filter((_, index) => names[index] !== name);
  const Condition = { ...statement.Condition, [allKeys]: { [leadingKeys]: rest } };
  return rest.length === 0 ? [] : [{ ...statement, Condition }];
}

function nameKey(pattern: string): string {
  if (pattern.startsWith('inbox#')) return pattern.includes('Queue') ? 'inbox#QUEUE' : 'inbox#NAME';
  if (pattern === 'job-names') return pattern;
  if (pattern.startsWith('@')) return '@NAME#';
  const known = /^(job|group|limit|children|history|failures|schedule|tenant)\b/.exec(pattern);
  if (known) return `${known[1]}#`;
  return pattern.startsWith('*') ? '*#NAME#' : 'NAME#';
}

type Kinds = readonly (readonly [pattern: RegExp, name: string])[];

const roleKinds: Kinds = [
  [/role\/(Lanekeeper)?Job/, 'worker'],
  [/role\/(Lanekeeper)?(Queue|Consumer)/, 'handler'],
  [/role\/LanekeeperRelaypostgres/, 'postgres'],
  [/role\/Api/, 'caller of some jobs'],
  [/role\/Caller/, 'caller of all jobs'],
  [/role\/(?:Lanekeeper)?([A-Z][a-z]+)/, '$1'],
];

const resourceKinds: Kinds = [
  [/\/index\/(.+)/, 'index $1'],
  [/\/stream\//, 'the stream'],
  [/table\/LanekeeperTables(Jobs|Messages)/, 'table $1'],
  [/table\/Lanekeeper/, "a user's table"],
  [/:s3:::[^/]+\/(\w+)/, '$1/'],
  [/:sqs:.*Dead/, 'dead letters'],
  [/:(sqs|sns):.*:Outside/, 'a target in $1'],
  [/:sqs:.*:LanekeeperRelaypostgres/, 'postgres queue'],
  [/:sqs:.*:Lanekeeper(Job|WakeUps|DueSchedules)/, '$1 queue'],
  [/:sqs:.*:(Lanekeeper)?(Queue|Consumer)/, 'handler queue'],
  [/:sns:.*:Lanekeeper(Events)/, '$1 topic'],
  [/:(log-group|key|task|event-bus)[:/]/, '$1'],
  [/:s3:::/, 'bucket'],
];

const nameRole = (arn: string): string => findKind(roleKinds, arn);
const nameResource = (arn: string): string => findKind(resourceKinds, arn);

/** One statement has the keys of all indexes. */
const nameKeyOwner = (arn: string): string => nameResource(arn).replace(/^index .*/, 'an index');

/** What is of no known kind keeps its ARN. */
function findKind(kinds: Kinds, arn: string): string {
  const [pattern, name = ''] = kinds.find(([candidate]) => candidate.test(arn)) ?? [];
  return pattern ? name.replace('$1', pattern.exec(arn)?.[1]?.toLowerCase() ?? '') : arn;
}
