import {
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  DynamoDBClient,
} from '@aws-sdk/client-dynamodb';
import { describe, expect, it } from 'vitest';
import { planDelayQueue } from '../../lib/plan/topology.ts';
import { createResources } from '../../lib/tools/dev/emulator/create-resources.ts';
import { uniqueName } from './support/queues.ts';

describe('the resources in an emulator', () => {
  it('include a standard queue for wake-ups and a time to live for jobs, also on a second start', async () => {
    const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
    const plan = {
      endpoint,
      prefix: uniqueName(),
      tables: [],
      queues: [planDelayQueue('timer')],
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

  it('get the index "tenant" only once the config has tenants', async () => {
    const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
    const plan = { endpoint, prefix: uniqueName(), tables: [], queues: [], topics: [] };
    async function listIndexes(tenantSources?: Record<string, string[]>) {
      const { tables } = await createResources({ ...plan, tenantSources });
      const command = new DescribeTableCommand({ TableName: tables['jobs'] });
      const { Table } = await new DynamoDBClient({}).send(command);
      return Table?.GlobalSecondaryIndexes?.map(({ IndexName }) => IndexName).sort();
    }
    const usual = ['due', 'errors', 'group', 'list'];

    expect(await listIndexes()).toEqual(usual);
    expect(await listIndexes({ sync: ['sync'] })).toEqual([...usual, 'tenant']);
    expect(await listIndexes({ sync: ['sync'] })).toEqual([...usual, 'tenant']);
  });
});
