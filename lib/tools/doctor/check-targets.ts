/*
 * The check of `lanekeeper doctor` for *targets*, which are the queues, topics and event buses to which lanekeeper
 * sends messages. Each target must exist, and must be a FIFO queue or topic if its messages have to stay in order.
 *
 * A target's `id` is its URL or ARN. Its `names` are what lanekeeper calls it, such as `job-invoice`. Several names can
 * have the same id, so we group the names by id, and check each target only once.
 */

import { parseTarget } from '../../aws/targets/targets.ts';
import { assertNever } from '../../core/assert-never.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { needsFifo } from '../../core/resources/queue-rules.ts';
import { type DoctorContext, groupById, importEventBridge, importSns } from './context.ts';
import { collectFindings, createFinding, type Finding, type Resource } from './finding.ts';

export function checkTargets(context: DoctorContext): Promise<readonly Finding[]> {
  return collectFindings(groupById(context.targets).map((target) => checkTarget(context, target)));
}

async function checkTarget(context: DoctorContext, { id, names }: Omit<Resource, 'kind'>) {
  // The form of the id shows the kind of target. `parseTarget` needs a name only for its error message.
  const { kind } = parseTarget(names[0] ?? '', id);
  const target: Resource = { kind, id, names };
  // The reads throw if the target doesn't exist, and `collectFindings` turns that error into a finding.
  switch (kind) {
    case 'queue':
      await context.readQueue(target);
      return checkFifo(target);
    case 'topic':
      await readTopic(context, target);
      return checkFifo(target);
    case 'bus':
      await readBus(context, target);
      return [];
    default:
      return assertNever(kind);
  }
}

/** Reports a standard queue or topic that should be FIFO. On AWS, only the name of a FIFO one ends in `.fifo`. */
function checkFifo(target: Resource): Finding[] {
  const { kind, id, names } = target;
  if (id.endsWith('.fifo') || !names.some(needsFifo)) return [];
  const problem = `is a standard ${kind}, which doesn't keep messages in order. Create a FIFO ${kind}, whose name ends in .fifo, and put it into ${environmentVariables.targets}`;
  return [createFinding(target, `${kind}-not-fifo`, problem)];
}

/** Returns the topic's attributes. If the request fails, `access` explains the error, such as a missing permission. */
export async function readTopic({ config, access }: DoctorContext, topic: Resource) {
  const sdk = await importSns();
  const { Attributes = {} } = await access(topic, 'sns:GetTopicAttributes', () =>
    new sdk.SNSClient(config).send(new sdk.GetTopicAttributesCommand({ TopicArn: topic.id })),
  );
  return Attributes;
}

/** Lists a topic's confirmed subscriptions, for the checks in other files. */
export async function listSubscriptions({ config, access }: DoctorContext, topic: Resource) {
  const sdk = await importSns();
  const pages = sdk.paginateListSubscriptionsByTopic(
    { client: new sdk.SNSClient(config) },
    { TopicArn: topic.id },
  );
  return access(topic, 'sns:ListSubscriptionsByTopic', async () => {
    const subscriptions = [];
    for await (const { Subscriptions = [] } of pages) subscriptions.push(...Subscriptions);
    // SNS lists a deleted or unconfirmed subscription with its state in place of the ARN.
    return subscriptions.filter(({ SubscriptionArn }) => SubscriptionArn?.startsWith('arn:'));
  });
}

async function readBus({ config, access }: DoctorContext, bus: Resource) {
  const sdk = await importEventBridge();
  return access(bus, 'events:DescribeEventBus', () =>
    new sdk.EventBridgeClient(config).send(new sdk.DescribeEventBusCommand({ Name: bus.id })),
  );
}
