/*
 * Reduces a template to facts that don't depend on the tool that wrote it. It doesn't matter how statements are grouped,
 * or which schedules share a rule. A property or a resource type that this file doesn't know still becomes a fact.
 */
import { canonicalJson } from '../../../lib/core/values/canonical-json.ts';
import { mapValues, tryParseJson } from '../../../lib/core/values/json.ts';
import { alarmTopicArn } from './project.ts';

// biome-ignore lint/suspicious/noExplicitAny: each resource type has other properties, and a wrong access fails the comparison
export type Untyped = any;

export interface Resource {
  readonly Type: string;
  readonly Properties: Untyped;
}

export interface Template {
  readonly Resources: Readonly<Record<string, Resource>>;
}

export interface Fact {
  /** A short logical id, such as `GreetQueue`. */
  readonly subject: string;
  /** The path of a property, or whom and what a policy covers. */
  readonly name: string;
  /** The property's value, or one action. */
  readonly value: string;
}

/** These say nothing about behaviour. */
const ignoredPaths = /^(Code\.|Tags$|TopicName$)/;

/** One tool spells these defaults out, and another doesn't. */
const defaults: Readonly<Record<string, unknown>> = {
  BisectBatchOnFunctionError: false,
  ContentBasedDeduplication: false,
  FifoQueue: false,
  ReturnData: true,
  State: 'ENABLED',
  VisibilityTimeout: 30,
};

export function listFacts(template: Template): Fact[] {
  const { Resources }: Template = normalize(resolveReferences(template));
  const facts = Object.entries(Resources).flatMap(([id, resource]) =>
    describeResource(id, resource, Resources),
  );
  const lines = new Map(facts.map((fact) => [formatFact(fact), fact]));
  // A conditional statement adds nothing to the same one without a condition.
  const isImplied = (fact: Fact) =>
    fact.name.includes(' if ') &&
    lines.has(formatFact({ ...fact, name: fact.name.replace(/ if .*/, '') }));
  return [...lines.values()].filter((fact) => !isImplied(fact));
}

/** Says what to edit so that an example agrees with CDK. `locate` names the place that defines a subject. */
export function listEdits(
  cdk: readonly Fact[],
  example: readonly Fact[],
  locate: (subject: string) => string,
): string[] {
  return [
    ...subtractFacts(cdk, example).map(
      (fact) => `${locate(fact.subject)}: add to ${formatFact(fact)}`,
    ),
    ...subtractFacts(example, cdk).map(
      (fact) => `${locate(fact.subject)}: remove from ${formatFact(fact)}`,
    ),
  ].sort();
}

function subtractFacts(facts: readonly Fact[], others: readonly Fact[]): Fact[] {
  const known = new Set(others.map(formatFact));
  return facts.filter((fact) => !known.has(formatFact(fact)));
}

const formatFact = ({ subject, name, value }: Fact) => `${subject}: ${name}: ${value}`;

/** Turns references into text, as in `<JobsTable.Arn>/index/due`. */
function resolveReferences(value: Untyped): Untyped {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(resolveReferences);
  if (value.Ref) return `<${value.Ref}>`;
  if (value['Fn::GetAtt']) return `<${toList(value['Fn::GetAtt']).join('.')}>`;
  const [separator, parts] = value['Fn::Join'] ?? [];
  return parts ? resolveReferences(parts).join(separator) : mapValues(value, resolveReferences);
}

/** Parses embedded JSON, sorts lists, and drops defaults. */
function normalize(value: Untyped): Untyped {
  if (typeof value === 'string') return normalizeText(value);
  if (typeof value !== 'object') return value;
  // A key schema must start with the partition key.
  if (value[0]?.KeyType) return value;
  if (Array.isArray(value))
    return value.map(normalize).sort((a, b) => (format(a) < format(b) ? -1 : 1));
  const entries = Object.entries(value).filter(
    ([name, item]) => (item ?? '') !== '' && item !== defaults[name],
  );
  // IAM treats these two operators alike.
  return Object.fromEntries(
    entries.map(([name, item]) => [name === 'ArnLike' ? 'ArnEquals' : name, normalize(item)]),
  );
}

function normalizeText(text: string): unknown {
  const json = text.startsWith('{') ? tryParseJson(text) : undefined;
  if (json !== undefined) return normalize(json);
  return text
    .replace('<AWS::StackName>', 'shop')
    .replace(alarmTopicArn, '<AlarmTopicArn>')
    .replace(/^arn:.*:alias\//, 'alias/')
    .replace(/^arn:.*:event-source-mapping:<(\w+)>$/, '<$1.EventSourceMappingArn>');
}

function describeResource(id: string, resource: Resource, all: Template['Resources']): Fact[] {
  const { Type, Properties: properties } = resource;
  if (properties.PolicyDocument) return describeAttachedPolicy(properties);
  switch (Type) {
    case 'AWS::IAM::Role': {
      const { AssumeRolePolicyDocument: trust, Policies = [], ...rest } = properties;
      const documents = [trust, ...Policies.map((policy: Untyped) => policy.PolicyDocument)];
      return [
        ...documents.flatMap(({ Statement }) => describeStatements(id, Statement)),
        ...describeProperties(id, rest),
      ];
    }
    case 'AWS::Events::Rule':
      return properties.Targets.map(({ Arn, Id: _, ...target }: Untyped) => ({
        subject: getId(Arn),
        name: `Invoked by ${formatRule(resource)}`,
        value: Object.keys(target).length === 0 ? 'no payload' : format(target),
      }));
    case 'AWS::Lambda::Permission': {
      const { FunctionName, Principal, SourceArn = '', Action } = properties;
      const name = `Allow ${Principal} for ${formatRule(all[getId(SourceArn)])}`;
      return [{ subject: getId(FunctionName), name, value: Action }];
    }
    case 'AWS::SNS::Subscription':
      return describeProperties(getId(properties.Endpoint), { Subscription: properties });
    case 'AWS::CloudWatch::Alarm':
      return describeAlarm(properties);
    default:
      return describeProperties(id, { Type, ...properties });
  }
}

function describeAttachedPolicy({
  PolicyDocument,
  Roles,
  Queues,
  Topics,
  Bucket,
}: Untyped): Fact[] {
  const owners = toList(Roles ?? Queues ?? Topics ?? Bucket).map(getId);
  return owners.flatMap((owner) => {
    // If two queues share a policy, the statements about one have no effect on the other.
    const otherArns = owners.filter((id) => id !== owner).map((id) => `<${id}.Arn>`);
    return describeStatements(
      owner,
      PolicyDocument.Statement.filter(
        (statement: Untyped) => !otherArns.includes(statement.Resource),
      ),
    );
  });
}

function describeStatements(subject: string, statements: readonly Untyped[]): Fact[] {
  return statements.flatMap(
    ({ Sid: _, Effect, Principal, Action, Resource = 'itself', Condition, ...rest }) => {
      const principal = Principal ? ` ${Principal === '*' ? '*' : Object.values(Principal)}` : '';
      const condition = Condition ? ` if ${format(Condition)}` : '';
      const names = toList(Resource).map((arn) => `${Effect}${principal} on ${arn}${condition}`);
      const facts = names.flatMap((name) =>
        toList(Action).map((value) => ({ subject, name, value })),
      );
      return [...facts, ...describeProperties(subject, rest)];
    },
  );
}

function formatRule(rule: Resource | undefined): string {
  if (rule === undefined) return 'an unknown source';
  const { Targets: _, ...trigger } = rule.Properties;
  return Object.values(trigger).map(format).join(', ');
}

/** The command in the description and the id of the expression differ. */
function describeAlarm({ AlarmDescription, Metrics = [], ...alarm }: Untyped): Fact[] {
  const metrics = Metrics.map(({ Id, ...metric }: Untyped) => [
    metric.Expression ? 'total' : Id,
    format(metric),
  ]);
  return describeProperties(alarm.AlarmName, {
    ...alarm,
    AlarmDescription: AlarmDescription.replace(/ --stack [^"]+/, ''),
    Metrics: Object.fromEntries(metrics),
  });
}

function describeProperties(subject: string, value: Untyped, name = ''): Fact[] {
  if (ignoredPaths.test(name)) return [];
  if (Array.isArray(value)) return value.map((item) => ({ subject, name, value: format(item) }));
  if (typeof value !== 'object' || name.startsWith('Environment.Variables.'))
    return [{ subject, name, value: format(value) }];
  return Object.entries(value).flatMap(([key, item]) =>
    describeProperties(subject, item, name ? `${name}.${key}` : key),
  );
}

const format = (value: Untyped): string =>
  typeof value === 'string' ? value : canonicalJson(value);

const toList = (value: string | string[]): string[] => [value].flat();

const getId = (reference: string): string => /^<(\w+)/.exec(reference)?.[1] ?? reference;
