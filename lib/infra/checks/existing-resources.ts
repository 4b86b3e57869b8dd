/*
 * Checks the resources that users pass to the construct instead of letting it create them, such as their own table,
 * bucket, topic or queues. Most checks are a `Rule`: a condition, and the error message to show if it doesn't hold.
 *
 * CDK knows the settings only of resources that the same app defines, and not of imported ones, such as the result of
 * `Queue.fromQueueArn`. `lanekeeper doctor` checks those after the deployment.
 */

import {
  Annotations,
  ArnFormat,
  type aws_dynamodb as dynamodb,
  Resource,
  Stack,
  aws_s3 as s3,
  type aws_sns as sns,
  aws_sqs as sqs,
  Token,
} from 'aws-cdk-lib';
import type { Construct, IConstruct } from 'constructs';
import { newTopicWarning } from '../../core/advice.ts';
import { findLostPrefixes } from '../../core/resources/lifecycle-rules.ts';
import { assertRules, type Rule } from '../../core/resources/queue-limits.ts';
import { deploysTenants } from '../../plan/config/project.ts';
import type { Plan } from '../../plan/plan.ts';
import { findAwsManagedAlias } from '../access/keys.ts';
import type { ExistingQueueProps, LanekeeperProps, SharedProps } from '../props.ts';
import { listJobsTableRules } from './existing-table.ts';
import { registerUse } from './resource-users.ts';

/** Fails the synthesis if one of the user's resources is unsuitable. `plan` describes what the user's config needs. */
export function checkExistingResources(
  lanekeeper: Construct,
  props: LanekeeperProps,
  plan: Plan,
): void {
  const { jobsTable, bucket, topic, eventBus } = props;
  // We check these rules immediately. If we waited for the synthesis, CDK would throw its own errors first.
  assertRules([
    {
      holds: jobsTable === undefined || jobsTable.tableStreamArn !== undefined,
      message:
        'jobsTable has no stream, so no event would be published. Give the table a stream with the view type NEW_IMAGE. If you import the table, use Table.fromTableAttributes and pass tableStreamArn',
    },
    {
      holds: topic === undefined || mayBeFifo(topic, topic.topicName),
      message: `topic (${topic?.node.path}) is a standard topic, which doesn't keep events in order. Pass a FIFO topic`,
    },
    ...listPolicyRules(lanekeeper, props, plan),
  ]);
  const given = { jobsTable, bucket, topic, eventBus };
  const requireSameLocation = (
    setting: keyof typeof given,
    arn: string | undefined,
    parts?: ['region'],
  ) => listLocationRules(lanekeeper, setting, { resource: given[setting], arn }, parts);
  addRules(lanekeeper, () => [
    ...requireSameLocation('jobsTable', jobsTable?.tableArn),
    ...requireSameLocation('topic', topic?.topicArn),
    ...requireSameLocation('bucket', bucket?.bucketArn, ['region']),
    ...requireSameLocation('eventBus', eventBus?.eventBusArn, ['region']),
    ...listKeyRules(lanekeeper, props),
    ...listJobsTableRules(jobsTable, deploysTenants(plan)),
    ...listBucketRules(bucket?.node.defaultChild),
  ]);
  warnOfImportedPolicies(lanekeeper, props, plan);
}

/**
 * Records that this construct uses the jobs table and the bucket. `registerUse` throws if another `Lanekeeper` in the
 * app has already registered either of them, because the two would interfere with each other's jobs.
 */
export function registerResources(
  scope: Construct,
  {
    jobsTable,
    bucket,
  }: { readonly jobsTable: dynamodb.ITable | undefined; readonly bucket: s3.IBucket },
): void {
  if (jobsTable === undefined) return;
  registerUse(scope, { setting: 'jobsTable', resource: jobsTable, name: jobsTable.tableName });
  registerUse(scope, { setting: 'bucket', resource: bucket, name: bucket.bucketName });
}

/** Checks rules at synthesis, so that they see what the app adds later, and all problems are reported together. */
export function addRules(scope: Construct, listRules: () => readonly Rule[]): void {
  scope.node.addValidation({
    validate: () => listRules().flatMap(({ holds, message }) => (holds ? [] : message)),
  });
}

/**
 * Whether a queue or topic is FIFO, or might turn out to be. For an imported resource we also look at the name, because
 * CDK sets a queue's `fifo` to false if any part of its ARN, such as the account, is known only at deployment.
 */
export function mayBeFifo(resource: IConstruct & Pick<sns.ITopic, 'fifo'>, name: string): boolean {
  return (
    resource.fifo || (isImported(resource) && (Token.isUnresolved(name) || name.endsWith('.fifo')))
  );
}

const isImported = (resource: IConstruct): boolean => !Resource.isOwnedResource(resource);

/**
 * Requires a resource to be in the stack's account and region, or only in the given `parts` of that location. Handlers
 * call AWS in their own region, and look up a table by its name in their own account.
 */
export function listLocationRules(
  scope: Construct,
  setting: string,
  { resource, arn }: { readonly resource: object | undefined; readonly arn: string | undefined },
  parts: readonly ('account' | 'region')[] = ['account', 'region'],
): Rule[] {
  if (arn === undefined) return [];
  const stack = Stack.of(scope);
  const components = stack.splitArn(arn, ArnFormat.NO_RESOURCE_NAME);
  // The ARN doesn't always tell the location. It is a token if the app creates the resource, and a bucket's ARN has no
  // region. In those cases we use the resource's `env`.
  const { env }: Partial<Pick<Resource, 'env'>> = resource ?? {};
  return parts.map((part) => {
    const location = [components[part], env?.[part]].find(isKnown);
    return {
      holds: !isKnown(location) || !isKnown(stack[part]) || location === stack[part],
      message: `${setting} is in the ${part} ${location}, but the stack is in ${stack[part]}. Deploy both to the same ${part}`,
    };
  });
}

export const isKnown = (text: string | undefined): boolean => !!text && !Token.isUnresolved(text);

export function listKeyRules(scope: Construct, { encryptionKey: key }: SharedProps): Rule[] {
  return listLocationRules(scope, 'encryptionKey', { resource: key, arn: key?.keyArn }, ['region']);
}

/** Lists the queues and dead-letter queues that the user has passed in for consumers. SNS sends events to them. */
function listConsumerQueues({ functions = {} }: LanekeeperProps, { workers }: Plan): sqs.IQueue[] {
  const consumers = workers.filter(({ kind }) => kind === 'consumer');
  const settings = consumers.flatMap(({ name }) => functions[name] || []);
  return settings.flatMap(listExistingQueues);
}

function listExistingQueues(props: ExistingQueueProps): sqs.IQueue[] {
  return [props.queue ?? [], findExistingDeadLetters(props) ?? []].flat();
}

export function findExistingDeadLetters({
  queue,
  deadLetterQueue,
}: ExistingQueueProps): sqs.IQueue | undefined {
  return deadLetterQueue ?? (queue instanceof sqs.Queue ? queue.deadLetterQueue?.queue : undefined);
}

/** Requires that the topic can be given permission to send to the consumers' queues. */
function listPolicyRules(lanekeeper: Construct, props: LanekeeperProps, plan: Plan): Rule[] {
  const { topic } = props;
  const isInStack = (resource: IConstruct) =>
    !isImported(resource) && Stack.of(resource) === Stack.of(lanekeeper);
  const subscribed = listConsumerQueues(props, plan);
  return [
    ...subscribed.map((queue) => buildQueueKeyRule(queue, 'SNS')),
    ...subscribed.map((queue) => ({
      // We add a statement that names the topic to the queue's policy. If we create the topic and the queue is in
      // another stack, that stack then depends on ours, while ours depends on it for the queue. An imported queue can't
      // cause such a cycle, because CDK ignores statements for it.
      holds: topic !== undefined || isImported(queue) || isInStack(queue),
      message: `the queue ${queue.node.path} is in another stack, so subscribing it to the SNS topic that Lanekeeper creates would make the two stacks depend on each other. Create a FIFO topic in the queue's stack, and pass it to Lanekeeper as the prop "topic". ${newTopicWarning}`,
    })),
  ];
}

/** Refuses a queue whose KMS key is managed by AWS, because such a key can't admit `sender`, a service such as SNS. */
export function buildQueueKeyRule(queue: sqs.IQueue, sender: string): Rule {
  const isKmsManaged = queue.encryptionType === sqs.QueueEncryption.KMS_MANAGED;
  const managedKey = isKmsManaged ? 'KMS_MANAGED' : findAwsManagedAlias(queue.encryptionMasterKey);
  return {
    holds: managedKey === undefined,
    message: `${queue.node.path} is encrypted with ${managedKey}, so ${sender} can't send to it. Encrypt the queue with SQS_MANAGED or a KMS key of your own`,
  };
}

/** Refuses lifecycle rules that would delete or archive the objects that lanekeeper stores in the bucket. */
function listBucketRules(resource: IConstruct | undefined): Rule[] {
  if (!(resource instanceof s3.CfnBucket)) return [];
  const rules: s3.CfnBucket.RuleProperty[] =
    resource.stack.resolve(resource.lifecycleConfiguration)?.rules ?? [];
  return rules.map((rule, index) => {
    const transitions = (rule.transitions ?? []) as s3.CfnBucket.TransitionProperty[];
    const prefixes = findLostPrefixes({
      status: rule.status,
      prefix: rule.prefix,
      needsTags: rule.tagFilters !== undefined,
      expires: (rule.expirationInDays ?? rule.expirationDate) !== undefined,
      storageClasses: transitions.map(({ storageClass }) => storageClass),
    });
    return {
      holds: prefixes.length === 0,
      message: `the bucket's lifecycleRules[${index}] deletes or archives objects under ${prefixes.join(', ')}, which may still be needed. Limit the rule to a prefix of your own`,
    };
  });
}

/**
 * Warns that the user must give SNS access to each imported queue and key. We can't add that statement ourselves,
 * because CloudFormation would replace the resource's whole policy.
 */
function warnOfImportedPolicies(lanekeeper: Construct, props: LanekeeperProps, plan: Plan): void {
  const { encryptionKey } = props;
  const queues = listConsumerQueues(props, plan);
  const keys = new Set([encryptionKey, ...queues.map((queue) => queue.encryptionMasterKey)]);
  const annotations = Annotations.of(lanekeeper);
  for (const { node } of queues.filter(isImported))
    annotations.addWarningV2(
      'lanekeeper:importedQueue',
      `${node.path} is imported, so lanekeeper can't give the SNS topic permission to send to it. After you deploy, run "lanekeeper doctor". If the permission is missing, it prints the command that adds it`,
    );
  for (const { node } of [...keys].flatMap((key) => key ?? []).filter(isImported))
    annotations.addWarningV2(
      'lanekeeper:importedKey',
      `${node.path} is imported, so its own policy must allow kms:Decrypt and kms:GenerateDataKey for sns.amazonaws.com. Otherwise no event reaches a consumer`,
    );
}
