// Adds to the calls of our code what AWS itself asks of IAM because of them. This part is our reading of AWS's guides.

import { env } from '../../infra/company-stacks.ts';
import {
  type AccessRequest,
  findRefused,
  type ResourcePolicies,
  removeDuplicates,
  type Trial,
} from './iam.ts';
import type { ResolvedStack } from './template.ts';

/** All that is asked of the roles and the resource policies of one stack. */
export interface Replay {
  readonly trials: readonly Trial[];
  readonly resourcePolicies: ResourcePolicies;
}

/** A request, and the ARN of its role or the name of its service. */
export type Call = readonly [principal: string, request: AccessRequest];

/** The stack must have one KMS key, which encrypts everything. */
export function createReplay(stack: ResolvedStack, ownCalls: readonly Call[]): Replay {
  const [key] = stack.list('KMS::Key');
  const calls = [...ownCalls, ...listLambdaCalls(stack), ...listDeliveries(stack)];
  const principals = [...stack.list('IAM::Role').map(({ arn }) => arn), sns, eventBridge];
  const trials = principals.map((principal) => ({
    principal,
    statements: stack.listStatements(principal),
    requests: removeDuplicates(
      calls
        .filter(([caller]) => caller === principal)
        .flatMap(([, request]) => [request, ...listImpliedRequests(request, key.arn)]),
    ),
  }));
  return { trials, resourcePolicies: stack.listResourcePolicies() };
}

export async function findRefusedCalls({
  trials,
  resourcePolicies,
}: Replay): Promise<readonly Call[]> {
  const refused = await findRefused(trials, resourcePolicies);
  return trials.flatMap(
    ({ principal }, i) => refused[i]?.map((request): Call => [principal, request]) ?? [],
  );
}

const toRequests = (service: string, names: string, resource: string): AccessRequest[] =>
  names.split(' ').map((name) => ({ action: `${service}:${name}`, resource }));

/** What Lambda needs to read a queue ("Configuring a queue to use with Lambda"), and a worker in a container too. */
export const toPollRequests = (queueArn: string): AccessRequest[] =>
  toRequests('sqs', 'ReceiveMessage DeleteMessage GetQueueAttributes', queueArn);

/** Lambda writes a function's logs and reads its event sources with the function's role. */
function listLambdaCalls(stack: ResolvedStack): readonly Call[] {
  const mappings = stack.list('Lambda::EventSourceMapping');
  const logGroups = stack.list('Logs::LogGroup');
  return stack.list('Lambda::Function').flatMap(({ id, Role, LoggingConfig }) => {
    const logGroup = logGroups.find((group) => group.id === LoggingConfig?.LogGroup);
    const logStream = logGroup?.arn.replace('*', 'log-stream:a');
    const sources = mappings.filter(({ FunctionName }) => FunctionName === id);
    return [
      ...(logStream ? toRequests('logs', 'CreateLogStream PutLogEvents', logStream) : []),
      ...sources.flatMap(({ EventSourceArn: source }) =>
        source.includes(':sqs:') ? toPollRequests(source) : toStreamRequests(source),
      ),
    ].map((request): Call => [Role, request]);
  });
}

/** The actions of AWS's policy `AWSLambdaDynamoDBExecutionRole`. */
const toStreamRequests = (streamArn: string): AccessRequest[] => [
  ...toRequests('dynamodb', 'DescribeStream GetRecords GetShardIterator', streamArn),
  ...toRequests('dynamodb', 'ListStreams', '*'),
];

const [sns, eventBridge] = ['sns.amazonaws.com', 'events.amazonaws.com'];

/** SNS sends each event to the subscribed queue or to its dead-letter queue, and a rule sends to its target. */
function listDeliveries(stack: ResolvedStack): readonly Call[] {
  const deliver = (service: string, source: string, queues: readonly string[]) =>
    queues.map((resource): Call => {
      const context = { 'aws:SourceArn': source, 'aws:SourceAccount': env.account };
      return [service, { action: 'sqs:SendMessage', resource, context }];
    });
  const ofTopics = stack
    .list('SNS::Subscription')
    .flatMap(({ TopicArn, Endpoint, RedrivePolicy }) =>
      deliver(sns, TopicArn, [Endpoint, RedrivePolicy.deadLetterTargetArn]),
    );
  const ofRules = stack.list('Events::Rule').flatMap(({ arn, Targets }) => {
    const targets: string[] = Targets.map(({ Arn }: { Arn: string }) => Arn);
    return deliver(
      eventBridge,
      arn,
      targets.filter((target) => target.includes(':sqs:')),
    );
  });
  return [...ofTopics, ...ofRules];
}

function listImpliedRequests(
  { action, resource, context }: AccessRequest,
  keyArn: string,
): AccessRequest[] {
  // A service tells KMS on whose behalf it asks.
  const source = context?.['aws:SourceArn'] && { context };
  const useKey = (names: string) =>
    toRequests('kms', names, keyArn).map((request) => ({ ...request, ...source }));
  // S3 reports a missing object as such only to those who may list the bucket.
  if (action === 's3:GetObject')
    return [...useKey('Decrypt'), ...toRequests('s3', 'ListBucket', resource.replace(/\/.*/, ''))];
  if (/^(s3:PutObject|sqs:SendMessage|sns:Publish)$/.test(action))
    return useKey('GenerateDataKey Decrypt');
  return /^(dynamodb:|sqs:ReceiveMessage)/.test(action) ? useKey('Decrypt') : [];
}
