import { DescribeTimeToLiveCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { describe, expect, it } from 'vitest';
import { planQueue, planWakeUpQueue } from '../../lib/plan/topology.ts';
import { checkQueueName, createResources } from '../../lib/tools/dev/emulator/create-resources.ts';
import { uniqueName } from './support/queues.ts';

const commandQueueName = (length: number): string => `commands-${'a'.repeat(length)}.fifo`;

describe('the resources in an emulator', () => {
  it('include a standard queue for wake-ups and a time to live for jobs, also on a second start', async () => {
    const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
    const plan = {
      endpoint,
      prefix: uniqueName(),
      tables: [],
      queues: [planWakeUpQueue()],
      topics: [],
    };
    await createResources(plan);

    const { tables, targets, queues } = await createResources(plan);

    expect(Object.keys(tables)).toEqual(['jobs', 'messages']);
    expect(targets['wake-ups']).toMatch(/-wake-ups$/);
    expect(queues['wake-ups']?.url).toBe(targets['wake-ups']);
    const command = new DescribeTimeToLiveCommand({ TableName: tables['jobs'] });
    const { TimeToLiveDescription } = await new DynamoDBClient({}).send(command);
    expect(TimeToLiveDescription?.AttributeName).toBe('ttl');
  });
});

describe('the name of a queue', () => {
  it.each([
    ['a command queue', 'dev', commandQueueName(57)],
    ['a standard queue', 'dev', 'a'.repeat(71)],
  ])('may be as long as SQS allows: %s', (_, prefix, name) => {
    expect(() => checkQueueName(prefix, name)).not.toThrow();
  });

  it.each<[string, string, string, RegExp]>([
    [
      'a command queue',
      'dev',
      commandQueueName(58),
      /"dev-commands-a{58}-dead.fifo", which has 81 .* allows 80\. .* "dev" by 1$/,
    ],
    [
      'the longest job name',
      'dev',
      commandQueueName(64),
      /has 87 characters, .* allows 80\. .* by 7$/,
    ],
    ['a standard queue', 'dev', 'a'.repeat(72), /has 81 characters, .* allows 80\. .* by 1$/],
    ['a long prefix', 'p'.repeat(64), 'orders.fifo', /"p{64}-orders-dead.fifo", which has 81 /],
  ])(
    'is rejected if the name of its dead-letter queue would be too long: %s',
    (_, prefix, name, message) => {
      expect(() => checkQueueName(prefix, name)).toThrow(
        expect.objectContaining({
          code: 'queue-name-too-long',
          facts: { queue: name },
          message: expect.stringMatching(message),
        }),
      );
    },
  );

  it('is checked before any resource is created', async () => {
    const creation = createResources({
      endpoint: 'http://127.0.0.1:1',
      prefix: 'dev',
      tables: [],
      queues: [
        planQueue({ kind: 'queue', name: 'short' }),
        planQueue({ kind: 'job', name: 'a'.repeat(64) }),
      ],
      topics: [],
    });

    await expect(creation).rejects.toMatchObject({ code: 'queue-name-too-long' });
  });
});
