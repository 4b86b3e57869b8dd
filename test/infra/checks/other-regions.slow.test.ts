import {
  aws_dynamodb as dynamodb,
  aws_events as events,
  aws_kms as kms,
  Stack,
  aws_s3 as s3,
  aws_sns as sns,
} from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { env } from '../company-stacks.ts';
import {
  createApp,
  createLanekeeper,
  defineEmptyJob,
  ownTable,
  type TestProps,
  toTemplate,
} from '../stacks.ts';

const importKey = (stack: Stack) =>
  kms.Key.fromKeyArn(stack, 'Key', 'arn:aws:kms:us-east-1:123456789012:key/shop');

describe('a resource from a stack in another region', () => {
  it.each<[string, (stack: Stack) => TestProps]>([
    ['alarmTopic', (stack) => ({ alarmTopic: new sns.Topic(stack, 'A', { topicName: 'shop' }) })],
    ['bucket', (stack) => ({ bucket: new s3.Bucket(stack, 'A', { bucketName: 'shop' }) })],
    ['eventBus', (stack) => ({ eventBus: new events.EventBus(stack, 'A', { eventBusName: 'a' }) })],
    ['encryptionKey', (stack) => ({ encryptionKey: importKey(stack) })],
    [
      'tables.own',
      (stack) => {
        const partitionKey = { name: 'id', type: dynamodb.AttributeType.STRING };
        const own = new dynamodb.Table(stack, 'A', { tableName: 'shop', partitionKey });
        return { jobs: [defineEmptyJob('copy', { uses: [ownTable] })], tables: { own } };
      },
    ],
  ])('is refused as %s', (setting, getProps) => {
    const app = createApp();
    const other = new Stack(app, 'Other', { env: { ...env, region: 'us-east-1' } });
    const stack = new Stack(app, 'Test', { env });

    expect(() => {
      createLanekeeper({ consumers: [], ...getProps(other) }, stack);
      toTemplate(stack);
    }).toThrow(`${setting} is in the region us-east-1, but the stack is in eu-west-1`);
  });
});
