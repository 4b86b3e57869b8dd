// Collects the logical id of each resource that holds data. CloudFormation replaces such a resource with an empty one
// if its id changes, or if one of the properties below does.

import { getFlatStack, type Resource, type Resources, synthesizeNestedStacks } from './stacks.ts';
import { fact, valueFact } from './surface-file.ts';

/** lanekeeper doesn't create all of these types today, but a new resource must be frozen as well. */
const replacingProperties: Readonly<Record<string, readonly string[]>> = {
  'AWS::CloudFormation::Stack': [],
  'AWS::DynamoDB::Table': ['TableName', 'KeySchema', 'LocalSecondaryIndexes'],
  'AWS::Events::Archive': ['ArchiveName'],
  'AWS::KMS::Key': [],
  // A mapping holds its position in a stream, and whether an operator has paused its queue.
  'AWS::Lambda::EventSourceMapping': ['StartingPosition'],
  'AWS::Logs::LogGroup': ['LogGroupName'],
  'AWS::S3::Bucket': ['BucketName'],
  'AWS::SNS::Subscription': ['Protocol'],
  'AWS::SNS::Topic': ['TopicName', 'FifoTopic'],
  'AWS::SQS::Queue': ['QueueName', 'FifoQueue'],
  'AWS::SSM::Parameter': ['Name'],
};

export function collectLogicalIds(): string[] {
  const flat = describeResources(getFlatStack().resources);
  const nested = describeResources(synthesizeNestedStacks());
  // Most resources are the same in both stacks. One fact for both ensures that it stays that way.
  return [
    ...flat.map((each) => (nested.includes(each) ? each : `only flat, ${each}`)),
    ...nested.filter((each) => !flat.includes(each)).map((each) => `only nested, ${each}`),
    ...listConnections(getFlatStack().resources),
  ];
}

function describeResources(resources: Resources): string[] {
  return Object.entries(resources)
    .filter(([, { Type }]) => Type in replacingProperties)
    .map(([id, resource]) => fact(describeResource(resource), id));
}

function describeResource({ Type, Properties = {}, DeletionPolicy = 'Delete' }: Resource): string {
  const properties = (replacingProperties[Type] ?? [])
    .filter((name) => Properties[name] !== undefined)
    .map((name) => `${name} ${listLeaves(Properties[name]).join(' ')}`);
  return [Type, DeletionPolicy, ...properties].join(', ');
}

/** A mapping or a subscription is also replaced if it is connected to another resource. */
function listConnections(resources: Resources): string[] {
  return Object.entries(resources).flatMap(([id, { Type, Properties = {} }]) =>
    ['EventSourceArn', 'TopicArn', 'Endpoint']
      .filter((name) => Type in replacingProperties && name in Properties)
      .map((name) => valueFact(`property ${name}`, id, listLeaves(Properties[name])[0])),
  );
}

/** Shortens `[{ AttributeName: 'pk', KeyType: 'HASH' }]` to `['pk', 'HASH']`. */
function listLeaves(value: unknown): unknown[] {
  return typeof value === 'object' && value !== null
    ? Object.values(value).flatMap(listLeaves)
    : [value];
}
