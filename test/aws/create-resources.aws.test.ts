import { DescribeTimeToLiveCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { describe, expect, it } from 'vitest';
import { planWakeUpQueue } from '../../lib/plan/topology.ts';
import { createResources } from '../../lib/tools/dev/emulator/create-resources.ts';
import { uniqueName } from './support/queues.ts';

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
