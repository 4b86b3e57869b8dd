// What the templates make CloudFormation do when a queue or a table leaves the stack, or would be replaced.

import { CfnResource, aws_dynamodb as dynamodb, RemovalPolicy, Stack } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineQueue, defineTable, hours, type Table } from '../../lib/index.ts';
import { describeAlarm, listRetainedAlarms } from './alarms.ts';
import { formatValue } from './permissions.ts';
import {
  createLanekeeper,
  createStack,
  customStack,
  defaultStack,
  defineEmptyJob,
  memoize,
  queueStack,
  synthesizeWorker,
  type TestProps,
  temporaryStack,
  toTemplate,
  workerStack,
} from './stacks.ts';

const retained = { DeletionPolicy: 'Retain', UpdateReplacePolicy: 'Retain' };
const listRetainedIds = (template: Template, type: string) =>
  Object.keys(template.findResources(`AWS::${type}`, retained));
const defineEmptyQueue = (name: string) => defineQueue({ name, parse: String, async handle() {} });

function synthesize(props: TestProps, id?: string): Template {
  const lanekeeper = createLanekeeper({ consumers: [], ...props }, createStack(), id);
  return toTemplate(Stack.of(lanekeeper));
}

describe('a queue that leaves the stack', () => {
  it.each([
    ['a consumer, but not that of a job,', defaultStack, 'ConsumerauditMessagesQueue'],
    ['a defineQueue', queueStack, 'QueueordersMessagesQueue'],
    ['a QueueFunction', workerStack, 'OrdersWorkerMessagesQueue'],
  ])('stays with an alarm if it is that of %s', (_, getStack, queue) => {
    const { template } = getStack();
    const queues = listRetainedIds(template, 'SQS::Queue').map((Ref) => formatValue({ Ref }));

    expect(queues.filter((id) => !id.endsWith('DeadLetters'))).toEqual([queue]);
    expect(listRetainedAlarms(template).map(describeAlarm)).toEqual([
      `ApproximateAgeOfOldestMessage(${queue}) >= 7200 in 300 s`,
    ]);
  });

  it('has an alarm that notifies the topic, and whose name a later release can’t collide with', () => {
    const [alarm] = listRetainedAlarms(customStack().template);

    expect(alarm?.AlarmActions).toEqual(['arn:aws:sns:eu-west-1:123456789012:on-call']);
    expect(alarm?.AlarmDescription).toMatch(/removed.*after 14 days.*alarms\.md#unread$/);
    expect(alarm).not.toHaveProperty('AlarmName');
    expect(alarm).not.toHaveProperty('OKActions');
  });

  it("has an alarm that doesn't suggest a command which would report no problem", () => {
    const [alarm] = listRetainedAlarms(customStack().template);

    expect(alarm?.AlarmDescription).toContain("lanekeeper status doesn't show it");
    expect(alarm?.AlarmDescription).not.toContain('says more');
  });

  it('keeps its own alarm when a change of fifo replaces it', () => {
    const templates = [workerStack().template, synthesizeWorker({ fifo: false }).template];

    const ids = templates.flatMap((template) => listRetainedIds(template, 'CloudWatch::Alarm'));

    expect(new Set(ids).size).toBe(2);
  });

  it('has an alarm that allows for a long handler in a container', () => {
    const settings = { runOn: 'container', timeout: hours(6) } as const;
    const videos = defineQueue({ name: 'videos', parse: String, ...settings, async handle() {} });

    const alarms = listRetainedAlarms(synthesize({ jobs: [], queues: [videos] }));

    expect(alarms.map(describeAlarm)).toEqual([expect.stringMatching(/- 21600, .* >= 7200/)]);
  });

  it('has its alarm in the main stack, even if its function is in a nested stack', () => {
    const jobs = Array.from({ length: 30 }, (_, index) => defineEmptyJob(`job-${index}`));
    const lanekeeper = createLanekeeper({ jobs, consumers: [], queues: [defineEmptyQueue('a')] });

    const unread = lanekeeper.alarms.filter(({ node }) => node.id.includes('Unread'));

    expect(lanekeeper.function('a').stack.nested).toBe(true);
    expect(unread.map(({ stack }) => stack.nested)).toEqual([false]);
  }, 60_000);
});

it('leaves no queue, alarm or parameter of a temporary stack behind', () => {
  const resources = temporaryStack().stack.node.findAll().filter(CfnResource.isCfnResource);

  expect(
    resources.filter(({ cfnOptions }) => cfnOptions.deletionPolicy?.startsWith('Retain')),
  ).toEqual([]);
});

describe('a deployment that would replace a table with an empty one', () => {
  const item = v.object({ id: v.string(), owner: v.string() });
  const wallets = defineTable({ name: 'wallets', item, partitionKey: 'id' });
  const using = (...uses: Table[]) => ({
    jobs: [defineEmptyJob('pay', { uses })],
    monitoring: false,
  });
  const withTable = memoize(() => synthesize(using(wallets)));
  const withoutTable = memoize(() => synthesize(using()));

  it('fails if the table had left the stack', () => {
    expect(listRefused(withTable(), withoutTable(), withTable())).toEqual(['wallets']);
  });

  it('fails if the jobs table had left the stack with the last job', () => {
    expect(listRefused(withoutTable(), queueStack().template, withoutTable())).toEqual(['jobs']);
  });

  it.each([{ partitionKey: 'owner' }, { partitionKey: 'id', sortKey: 'owner' }] as const)(
    'fails if the keys change to %j',
    (keys) => {
      const changed = synthesize(using(defineTable({ name: 'wallets', item, ...keys })));

      expect(listRefused(withTable(), changed)).toEqual(['wallets']);
    },
  );

  it('fails if the id of the construct changes', () => {
    const renamed = synthesize(using(wallets), 'Renamed');

    expect(listRefused(withTable(), renamed)).toEqual(['jobs', 'messages', 'wallets']);
  });

  it('fails before the empty table exists, and can be repeated after any other failure', () => {
    const guards = withTable().findResources('AWS::SSM::Parameter', {
      DeletionPolicy: 'RetainExceptOnCreate',
    });
    const tables = Object.values(withTable().findResources('AWS::DynamoDB::Table'));

    expect(tables.flatMap((table) => table['DependsOn'])).toEqual(Object.keys(guards));
  });

  it('succeeds if the older table is passed in', () => {
    const stack = createStack();
    const tables = { wallets: dynamodb.Table.fromTableName(stack, 'Old', 'old') };
    createLanekeeper({ ...using(wallets), consumers: [], tables }, stack);

    expect(listRefused(withTable(), withoutTable(), toTemplate(stack))).toEqual([]);
  });

  it('is not confused with a new field, or with a second construct', () => {
    const stack = createStack();
    const longer = v.object({ ...item.entries, cents: v.number() });
    const props = using(defineTable({ name: 'wallets', item: longer, partitionKey: 'id' }));
    for (const id of ['Lanekeeper', 'Second'])
      createLanekeeper({ ...props, consumers: [] }, stack, id);

    expect(listRefused(withoutTable(), withTable(), toTemplate(stack))).toEqual([]);
  });

  it('succeeds in a temporary stack', () => {
    const temporary = synthesize({ ...using(wallets), removalPolicy: RemovalPolicy.DESTROY });

    temporary.resourceCountIs('AWS::SSM::Parameter', 0);
  });
});

/** Deploys the templates in turn, and names the tables whose parameters CloudFormation would refuse to create again. */
function listRefused(...templates: readonly Template[]): string[] {
  const takenNames = new Set<string>();
  const refused: string[] = [];
  let deployed: Readonly<Record<string, string>> = {};
  for (const template of templates) {
    const parameters = Object.entries(template.findResources('AWS::SSM::Parameter')).map(
      ([id, { Properties }]) => [id, JSON.stringify(Properties.Name)] as const,
    );
    for (const [id, name] of parameters) {
      if (deployed[id] !== name && takenNames.has(name)) refused.push(name);
      takenNames.add(name);
    }
    deployed = Object.fromEntries(parameters);
  }
  return refused.map((name) => name.replace(/.*\/(\w+)\/an-older-table.*/, '$1'));
}
