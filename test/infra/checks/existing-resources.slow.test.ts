import {
  Duration,
  aws_dynamodb as dynamodb,
  Fn,
  aws_kms as kms,
  Stack,
  aws_s3 as s3,
  aws_sns as sns,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { jobIndexes } from '../../../lib/core/stored/names.ts';
import { QueueFunction, type QueueFunctionProps } from '../../../lib/infra/index.ts';
import { type QueueSettings, queueCases } from '../../support/queue-settings.ts';
import { arn, env, existingStack, importQueues } from '../company-stacks.ts';
import { listPermissions } from '../permissions.ts';
import {
  createApp,
  createLanekeeper,
  defineEmptyConsumer,
  defineEmptyJob,
  entry,
  synthesizeWorker,
  type TestProps,
  toTemplate,
} from '../stacks.ts';

const { STRING, NUMBER } = dynamodb.AttributeType;
const { KEYS_ONLY, NEW_AND_OLD_IMAGES, NEW_IMAGE } = dynamodb.StreamViewType;
const keys = { partitionKey: { name: 'pk', type: STRING }, sortKey: { name: 'sk', type: STRING } };
const indexes = jobIndexes.map(({ index, key, sortKeyType }) => ({
  indexName: index,
  partitionKey: { name: key.pk, type: STRING },
  sortKey: { name: key.sk, type: sortKeyType === 'N' ? NUMBER : STRING },
}));

function createTable(stack: Stack, props: Partial<dynamodb.TablePropsV2> = {}) {
  return new dynamodb.TableV2(stack, 'Table', {
    ...keys,
    dynamoStream: NEW_AND_OLD_IMAGES,
    timeToLiveAttribute: 'ttl',
    globalSecondaryIndexes: indexes,
    ...props,
  });
}

function createQueue(stack: Stack, id: string, props: sqs.QueueProps = {}) {
  return new sqs.Queue(stack, id, {
    fifo: true,
    visibilityTimeout: Duration.minutes(6),
    retentionPeriod: Duration.days(14),
    deadLetterQueue: {
      queue: new sqs.Queue(stack, `${id}Dead`, { fifo: true, retentionPeriod: Duration.days(14) }),
      maxReceiveCount: 1_000,
    },
    ...props,
  });
}

describe("a jobs table of the user's own, in an app with tenants", () => {
  const index = {
    indexName: 'tenant',
    partitionKey: { name: 'tenantKey', type: STRING },
    sortKey: { name: 'incarnation', type: STRING },
  };
  function synthesize(...more: dynamodb.GlobalSecondaryIndexPropsV2[]) {
    const stack = new Stack(createApp(), 'Test', { env });
    const jobsTable = createTable(stack, { globalSecondaryIndexes: [...indexes, ...more] });
    createLanekeeper(
      { jobs: [defineEmptyJob('copy', { tenant: () => 'acme' })], jobsTable },
      stack,
    );
    return toTemplate(stack);
  }

  it('needs the index "tenant", which must project "closure"', () => {
    expect(() => synthesize()).toThrow(/no index "tenant".* INCLUDE of closure/);
    expect(() =>
      synthesize({ ...index, projectionType: dynamodb.ProjectionType.KEYS_ONLY }),
    ).toThrow("doesn't project closure");
    expect(() => synthesize(index)).not.toThrow();
  });
});

describe('a stack that imports everything', () => {
  it('creates none of these resources, and replaces none of their policies', () => {
    const ids = Object.keys(existingStack().template.toJSON()['Resources']);

    expect(
      ids.filter((id) =>
        /TablesJobs|Results|^LanekeeperEvents|(copy|audit|OrdersWorker)Messages|copyFunctionRole/.test(
          id,
        ),
      ),
    ).toEqual([]);
  });

  it('connects its functions to the queues, the stream and the topic', () => {
    const { template } = existingStack();
    const queueArns = ['copy', 'audit', 'orders'].map((name) => arn('sqs', `${name}.fifo`));

    for (const EventSourceArn of [
      ...queueArns,
      arn('dynamodb', 'table/shop/stream/2026-01-01T00:00:00.000'),
    ])
      template.hasResourceProperties('AWS::Lambda::EventSourceMapping', { EventSourceArn });
    template.hasResourceProperties('AWS::SNS::Subscription', {
      TopicArn: arn('sns', 'shop.fifo'),
      Endpoint: arn('sqs', 'audit.fifo'),
      RedrivePolicy: { deadLetterTargetArn: arn('sqs', 'audit-dead.fifo') },
    });
  });

  it.each([
    ['copier', `dynamodb:UpdateItem on ${arn('dynamodb', 'table/shop')}`],
    ['copier', `s3:GetObject on arn:aws:s3:::shop-files/inputs/copy-${'?'.repeat(32)}/*`],
    ['copier', `kms:Decrypt on ${arn('kms', 'key/queues')}`],
    ['copier', `sqs:SendMessage on ${arn('sqs', 'copy-dead.fifo')}`],
    ['shipper', `sqs:ChangeMessageVisibility on ${arn('sqs', 'orders.fifo')}`],
    ['RelayFunctionRole', `kms:GenerateDataKey* on ${arn('kms', 'key/topic')}`],
    ['RelayFunctionRole', `kms:GenerateDataKey* on ${arn('kms', 'key/queues')}`],
  ])('grants %s %s', (role, permission) => {
    expect(listPermissions(existingStack().template)[role]).toContain(permission);
  });

  it.each(['Test/audit is imported', 'Test/audit-dead is imported', 'Test/Key is imported'])(
    'warns that it cannot set a policy: %s',
    (text) => {
      expect(existingStack().lanekeeper.node.metadata).toContainEqual(
        expect.objectContaining({ type: 'aws:cdk:warning', data: expect.stringContaining(text) }),
      );
    },
  );
});

describe('existing resources of a Lanekeeper', () => {
  type GetProps = (otherStack: Stack) => TestProps;
  function synthesize(getProps: GetProps) {
    // New CDK projects set this flag, with which a key's policy names the topic.
    const app = createApp({ '@aws-cdk/aws-sns-subscriptions:restrictSqsDescryption': true });
    const stack = new Stack(app, 'Test', { env });
    createLanekeeper({ monitoring: false, ...getProps(new Stack(app, 'Data', { env })) }, stack);
    return toTemplate(stack);
  }
  const withRule =
    (rule: s3.LifecycleRule): GetProps =>
    (stack) => ({ bucket: new s3.Bucket(stack, 'Bucket', { lifecycleRules: [rule] }) });
  const expiration = Duration.days(30);

  it('may come from another stack of the app', () => {
    const lifecycleRules = [
      { expiration, prefix: 'logs/' },
      { expiration, enabled: false },
      { expiration, tagFilters: { temporary: 'yes' } },
      { noncurrentVersionExpiration: expiration },
    ];

    const template = synthesize((stack) => ({
      jobsTable: createTable(stack),
      bucket: new s3.Bucket(stack, 'Bucket', { lifecycleRules }),
      topic: new sns.Topic(stack, 'Topic', { fifo: true }),
      functions: {
        copy: { queue: createQueue(stack, 'Copy') },
        audit: { queue: createQueue(stack, 'Audit') },
      },
    }));

    expect(Object.keys(template.findResources('AWS::SQS::Queue'))).toEqual([
      expect.stringContaining('WakeUps'),
    ]);
  });

  it('may be a key from another stack of the app', () => {
    const template = synthesize((stack) => ({
      encryptionKey: new kms.Key(stack, 'Key'),
    }));

    template.allResourcesProperties('AWS::SQS::Queue', { KmsMasterKeyId: {} });
  });

  it('may be a table with its own KMS key, which its functions may use', () => {
    const keyArn = arn('kms', 'key/table');
    const template = synthesize((stack) => ({
      jobsTable: dynamodb.Table.fromTableAttributes(stack, 'Table', {
        tableName: 'shop',
        tableStreamArn: arn('dynamodb', 'table/shop/stream/1'),
        encryptionKey: kms.Key.fromKeyArn(stack, 'Key', keyArn),
      }),
    }));

    expect(listPermissions(template)['TimerFunctionRole']).toContain(`kms:Decrypt on ${keyArn}`);
  });

  it.each<[string | RegExp, GetProps]>([
    [
      'jobsTable has no stream',
      (stack) => ({ jobsTable: dynamodb.Table.fromTableName(stack, 'Table', 'shop') }),
    ],
    [
      'jobsTable has a stream of type KEYS_ONLY',
      (stack) => ({ jobsTable: createTable(stack, { dynamoStream: KEYS_ONLY }) }),
    ],
    [
      'jobsTable has the keys id (S), sk (S), but needs pk (S), sk (S)',
      (stack) => ({
        jobsTable: createTable(stack, { partitionKey: { name: 'id', type: STRING } }),
      }),
    ],
    [
      'has no index "due" with the keys dueKey (S), dueAt (N)',
      (stack) => ({
        jobsTable: new dynamodb.Table(stack, 'Table', { ...keys, stream: NEW_IMAGE }),
      }),
    ],
    [
      `jobsTable has an index "due" that doesn't project waiterKey`,
      (stack) => {
        const projectionType = dynamodb.ProjectionType.KEYS_ONLY;
        const globalSecondaryIndexes = indexes.map((index) => ({ ...index, projectionType }));
        return { jobsTable: createTable(stack, { globalSecondaryIndexes }) };
      },
    ],
    [
      'jobsTable has a time to live that uses the attribute "expiresAt", so expired rows stay',
      (stack) => ({ jobsTable: createTable(stack, { timeToLiveAttribute: 'expiresAt' }) }),
    ],
    [
      'eventBus is in the region us-east-1',
      () => ({ eventBus: { eventBusArn: 'arn:aws:events:us-east-1:123456789012:event-bus/shop' } }),
    ],
    [
      "Data/Audit is encrypted with alias/aws/sqs, so SNS can't send to it",
      (stack) => {
        const encryptionMasterKey = kms.Alias.fromAliasName(stack, 'Key', 'alias/aws/sqs');
        const queue = createQueue(stack, 'Audit', { encryptionMasterKey });
        return { functions: { audit: { queue } } };
      },
    ],
    [
      'topic (Data/Topic) is a standard topic',
      (stack) => ({ topic: new sns.Topic(stack, 'Topic') }),
    ],
    [
      'lifecycleRules[0] deletes or archives objects under inputs/, results/',
      withRule({ expiration }),
    ],
    [
      'archives objects under inputs/,',
      withRule({
        prefix: 'inputs/a',
        transitions: [{ storageClass: s3.StorageClass.GLACIER, transitionAfter: expiration }],
      }),
    ],
    [
      // The other subscribers of a deployed topic would silently get no more events.
      /the queue Data\/Audit is in another stack, so subscribing it to the SNS topic.* deletes its subscriptions/,
      (stack) => ({ functions: { audit: { queue: createQueue(stack, 'Audit') } } }),
    ],
    [
      'the queue Data/audit is used twice',
      (stack) => {
        const consumer = importQueues(stack, 'audit');
        const consumers = ['a', 'b'].map((name) => defineEmptyConsumer(name));
        return { consumers, functions: { a: consumer, b: consumer } };
      },
    ],
    [
      'Data/Audit is encrypted with KMS_MANAGED',
      (stack) => ({
        functions: {
          audit: {
            queue: createQueue(stack, 'Audit', { encryption: sqs.QueueEncryption.KMS_MANAGED }),
          },
        },
      }),
    ],
  ])('are refused: %s', (message, getProps) => {
    expect(() => synthesize(getProps)).toThrow(message);
  });
});

describe('the settings of an existing queue', () => {
  const toProps = (settings: QueueSettings): sqs.QueueProps => ({
    fifo: true,
    visibilityTimeout: Duration.seconds(settings.VisibilityTimeout),
    retentionPeriod: Duration.seconds(settings.MessageRetentionPeriod),
    deliveryDelay: Duration.seconds(settings.DelaySeconds),
    maxMessageSizeBytes: settings.MaximumMessageSize,
  });

  it.each(queueCases)('for a $kind with $name', ({ kind, problem, ...given }) => {
    const stack = new Stack(createApp(), 'Test', { env });
    const deadLetters = new sqs.Queue(stack, 'Dead', toProps(given.deadLetters));
    const queue = new sqs.Queue(stack, 'Queue', {
      ...toProps(given.queue),
      deadLetterQueue: { queue: deadLetters, maxReceiveCount: given.queue.maxReceiveCount },
    });
    const topic = new sns.Topic(stack, 'Topic', { fifo: true });
    const functions = { [kind === 'job' ? 'copy' : 'audit']: { queue } };
    if (kind === 'fifo-handler')
      new QueueFunction(stack, 'Orders', { alarmTopic: false, entry, queue });
    else createLanekeeper({ monitoring: false, topic, functions }, stack);

    const errors = stack.node.findAll().flatMap(({ node }) => node.validate());

    expect(errors).toEqual(problem ? [expect.stringContaining(problem.text)] : []);
  });

  it('are left to the doctor if the queue is imported, and synthesis says so once', () => {
    const stack = new Stack(createApp(), 'Test', { env });
    const orders = new QueueFunction(stack, 'Orders', {
      alarmTopic: false,
      entry,
      ...importQueues(stack, 'orders'),
    });

    const notes = orders.node
      .findAll()
      .flatMap(({ node }) => node.metadata.map(({ data }) => data));

    expect(notes.filter((note) => /lanekeeper doctor/.test(note))).toEqual([
      expect.stringContaining("can't see the settings of Test/orders and Test/orders-dead"),
    ]);
  });
});

describe('the queue of a handler', () => {
  type GetProps = (stack: Stack) => Partial<QueueFunctionProps>;
  function synthesize(getProps: GetProps) {
    const stack = new Stack(createApp(), 'Test', { env });
    new QueueFunction(stack, 'Orders', {
      entry,
      ...getProps(stack),
      monitoring: false,
    });
    return toTemplate(stack);
  }
  const withArn =
    (queueArn: string): GetProps =>
    (stack) => ({
      ...importQueues(stack, 'orders'),
      queue: sqs.Queue.fromQueueArn(stack, 'Queue', queueArn),
    });

  it.each([
    ['an ARN', Fn.importValue('orders')],
    ['an account', `arn:aws:sqs:eu-west-1:${Fn.ref('AWS::AccountId')}:orders.fifo`],
  ])('may have %s that is known only at deployment', (_, queueArn) => {
    synthesize(withArn(queueArn)).resourceCountIs('AWS::SQS::Queue', 0);
  });

  it('accepts messages without a deduplication id on request', () => {
    const { template } = synthesizeWorker({ contentBasedDeduplication: true });

    template.hasResourceProperties('AWS::SQS::Queue', {
      ContentBasedDeduplication: true,
      RedrivePolicy: {},
    });
  });

  it.each<[string | RegExp, GetProps]>([
    ['queue (Test/Queue) is a standard queue', withArn(arn('sqs', 'orders'))],
    [
      'queue is in the region us-east-1, but the stack is in eu-west-1',
      withArn('arn:aws:sqs:us-east-1:123456789012:orders.fifo'),
    ],
    ['"queue" and "deadLetterQueue" are both Test/Queue', withArn(arn('sqs', 'orders-dead.fifo'))],
    [
      'has no dead-letter queue that CDK can see',
      (stack) => ({ queue: importQueues(stack, 'orders').queue }),
    ],
    [
      'visibility timeout of 360 s, but the timeout of its function calls for 720 s',
      (stack) => ({ queue: createQueue(stack, 'Queue'), timeout: Duration.minutes(2) }),
    ],
    [
      // Setting fifo: false to match a dead-letter queue would replace a deployed FIFO queue.
      /deadLetterQueue \(Test\/Dead\) is a standard queue.* If your senders already use a standard queue.* leaves its messages behind/,
      (stack) => {
        const deadLetterQueue = { queue: new sqs.Queue(stack, 'Dead'), maxReceiveCount: 1_000 };
        return { queue: createQueue(stack, 'Queue', { deadLetterQueue }) };
      },
    ],
    [
      'maxReceiveCount (5) has no effect when you pass an existing queue',
      (stack) => ({ queue: createQueue(stack, 'Queue'), maxReceiveCount: 5 }),
    ],
    [
      'deadLetterQueue deletes dead letters after 345600 s, but must keep them as long as the source queue should keep its messages, which is 1209600 s. Raise its retentionPeriod to Duration.days(14)',
      (stack) => ({ deadLetterQueue: new sqs.Queue(stack, 'Dead', { fifo: true }) }),
    ],
    [
      'to Test/QueueDead, but the prop "deadLetterQueue" is Test/orders-dead',
      (stack) => ({ ...importQueues(stack, 'orders'), queue: createQueue(stack, 'Queue') }),
    ],
    [
      'has no effect when you pass an existing queue',
      (stack) => ({ ...importQueues(stack, 'orders'), contentBasedDeduplication: true }),
    ],
  ])('is refused: %s', (message, getProps) => {
    expect(() => synthesize(getProps)).toThrow(message);
  });
});
