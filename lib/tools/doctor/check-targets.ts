import { parseTarget } from '../../aws/targets/targets.ts';
import { assertNever } from '../../core/assert-never.ts';
import { environmentVariables, needsFifo } from '../../core/resources/resources.ts';
import { type DoctorContext, groupById, importEventBridge, importSns } from './context.ts';
import { collectFindings, createFinding, type Finding, type Resource } from './finding.ts';

/** Checks that each queue, topic and bus exists, and keeps messages in order if it has to. */
export function checkTargets(context: DoctorContext): Promise<readonly Finding[]> {
  return collectFindings(groupById(context.targets).map((target) => checkTarget(context, target)));
}

async function checkTarget(context: DoctorContext, { id, names }: Omit<Resource, 'kind'>) {
  const { kind } = parseTarget(names[0] ?? '', id);
  const target: Resource = { kind, id, names };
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

/** AWS demands that the name of a FIFO queue or topic ends in `.fifo`, and allows that for no other. */
function checkFifo(target: Resource): Finding[] {
  const { kind, id, names } = target;
  if (id.endsWith('.fifo') || !names.some(needsFifo)) return [];
  const problem = `is a standard ${kind}, which doesn't keep messages in order. Create a FIFO ${kind}, whose name ends in .fifo, and put it into ${environmentVariables.targets}`;
  return [createFinding(target, `${kind}-not-fifo`, problem)];
}

/** Returns the topic's attributes. */
export async function readTopic({ config, access }: DoctorContext, topic: Resource) {
  const sdk = await importSns();
  const { Attributes = {} } = await access(topic, 'sns:GetTopicAttributes', () =>
    new sdk.SNSClient(config).send(new sdk.GetTopicAttributesCommand({ TopicArn: topic.id })),
  );
  return Attributes;
}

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
