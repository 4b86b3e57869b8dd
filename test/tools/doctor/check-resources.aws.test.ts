import {
  CreateTableCommand,
  type CreateTableCommandInput,
  DynamoDBClient,
} from '@aws-sdk/client-dynamodb';
import { CreateTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { buildJobsTableInput } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import { uniqueName } from '../../aws/support/queues.ts';
import { createTestResources, type TestResources } from '../../aws/support/resources.ts';

const checkResources = async (settings: DoctorSettings = {}) =>
  (await runDoctor(settings)).findings.filter(({ level }) => level === 'error');

const findCodes = async (settings: DoctorSettings) =>
  (await checkResources(settings)).map(({ code }) => code);

const closedPort = 'http://127.0.0.1:1';

describe('the doctor’s check of tables, the bucket and targets', () => {
  let resources: TestResources;
  beforeAll(async () => {
    resources = await createTestResources();
  });
  afterEach(() => {
    vi.unstubAllEnvs();
  });

  /** Checks a jobs table that differs from a correct one by `change`. */
  async function checkJobsTable(change: Partial<CreateTableCommandInput>) {
    const TableName = uniqueName();
    const correct = buildJobsTableInput(TableName);
    await new DynamoDBClient({}).send(new CreateTableCommand({ ...correct, ...change }));
    const failures = await checkResources({
      ...resources.settings,
      tables: { ...resources.settings.tables, jobs: TableName },
    });
    return { name: TableName, failures: failures.map(({ level, ...finding }) => finding) };
  }

  async function createQueue(Attributes: Record<string, string>): Promise<string> {
    const QueueName = uniqueName() + (Attributes['FifoQueue'] === 'true' ? '.fifo' : '');
    const response = await new SQSClient({}).send(
      new CreateQueueCommand({ QueueName, Attributes }),
    );
    return response.QueueUrl ?? '';
  }

  async function createTopic(Attributes: Record<string, string>): Promise<string> {
    const Name = uniqueName() + (Attributes['FifoTopic'] === 'true' ? '.fifo' : '');
    const response = await new SNSClient({}).send(new CreateTopicCommand({ Name, Attributes }));
    return response.TopicArn ?? '';
  }

  it('reports a jobs table without the index "tenant" if the deployment has tenants', async () => {
    const { settings } = resources;
    const targets = {
      ...settings.targets,
      'job-lanekeeper-tenant': await createQueue({ FifoQueue: 'true' }),
    };

    const failures = await checkResources({ ...settings, targets });

    expect(failures.filter(({ code }) => code.startsWith('index-'))).toMatchObject([
      {
        code: 'index-missing',
        message: expect.stringContaining('no index "tenant"'),
        repair: [expect.stringContaining('"NonKeyAttributes":["closure"]')],
      },
    ]);
  });

  it('reports a jobs table without a stream, and says how to fix it', async () => {
    const { name, failures } = await checkJobsTable({
      StreamSpecification: { StreamEnabled: false },
    });

    expect(failures).toEqual([
      {
        code: 'stream-off',
        message: `the table "${name}" (configured as "jobs") has no stream, so events and jobs would be delayed by minutes. Enable it`,
        repair: [
          `dynamodb update-table --table-name ${name} --stream-specification '{"StreamEnabled":true,"StreamViewType":"NEW_IMAGE"}'`,
        ],
      },
    ]);
  });

  it.each(['KEYS_ONLY', 'OLD_IMAGE'] as const)(
    'reports a stream that lacks the new image: %s',
    async (StreamViewType) => {
      const StreamSpecification = { StreamEnabled: true, StreamViewType };

      const { failures } = await checkJobsTable({ StreamSpecification });

      expect(failures).toMatchObject([
        { code: 'stream-off', message: expect.stringContaining(StreamViewType) },
      ]);
    },
  );

  const keySchema = (pk: string, sk: string) => [
    { AttributeName: pk, KeyType: 'HASH' as const },
    { AttributeName: sk, KeyType: 'RANGE' as const },
  ];
  const stringAttributes = (...names: string[]) =>
    names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' as const }));
  const withDueIndex = (sk: string, type: 'S' | 'N', ProjectionType: 'ALL' | 'KEYS_ONLY') => ({
    GlobalSecondaryIndexes: [
      { IndexName: 'due', KeySchema: keySchema('dueKey', sk), Projection: { ProjectionType } },
    ],
    AttributeDefinitions: [
      ...stringAttributes('pk', 'sk', 'dueKey'),
      { AttributeName: sk, AttributeType: type },
    ],
  });

  it.each<[string, Partial<CreateTableCommandInput>, string, string]>([
    [
      'is missing',
      { GlobalSecondaryIndexes: undefined, AttributeDefinitions: stringAttributes('pk', 'sk') },
      'index-missing',
      '"due"',
    ],
    ['has other keys', withDueIndex('at', 'N', 'ALL'), 'index-keys-wrong', 'dueKey (S), at (N)'],
    [
      'has keys of another type',
      withDueIndex('dueAt', 'S', 'ALL'),
      'index-keys-wrong',
      'dueAt (S)',
    ],
    [
      'lacks a field',
      withDueIndex('dueAt', 'N', 'KEYS_ONLY'),
      'index-projection-wrong',
      "doesn't project waiterKey",
    ],
  ])(
    'reports an index "due" that %s, and the other missing indexes',
    async (_, change, code, excerpt) => {
      const { failures } = await checkJobsTable(change);

      expect(failures).toMatchObject([
        { code, message: expect.stringContaining(excerpt) },
        { code: 'index-missing', message: expect.stringContaining('"list"') },
        { code: 'index-missing', message: expect.stringContaining('"group"') },
        { code: 'index-missing', message: expect.stringContaining('"errors"') },
      ]);
    },
  );

  it('accepts a stream that also has the old images', async () => {
    const { failures } = await checkJobsTable({
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    });

    expect(failures).toEqual([]);
  });

  it('reports wrong keys, but accepts a user’s table without a sort key', async () => {
    const [wrongKeys, noSortKey] = [uniqueName(), uniqueName()];
    const dynamo = new DynamoDBClient({});
    const BillingMode = 'PAY_PER_REQUEST';
    await dynamo.send(
      new CreateTableCommand({
        TableName: wrongKeys,
        BillingMode,
        AttributeDefinitions: stringAttributes('id', 'at'),
        KeySchema: keySchema('id', 'at'),
      }),
    );
    await dynamo.send(
      new CreateTableCommand({
        TableName: noSortKey,
        BillingMode,
        AttributeDefinitions: stringAttributes('pk'),
        KeySchema: keySchema('pk', '').slice(0, 1),
      }),
    );
    const withTables = (tables: Record<string, string>) =>
      checkResources({
        ...resources.settings,
        tables: { ...resources.settings.tables, ...tables },
      });

    expect(await withTables({ own: noSortKey })).toEqual([]);
    expect(await withTables({ messages: noSortKey })).toMatchObject([
      { code: 'table-keys-wrong', message: expect.stringContaining('has the keys pk (S), but') },
    ]);
    expect(await withTables({ own: wrongKeys })).toEqual([]);
    expect(await withTables({ messages: wrongKeys })).toMatchObject([
      {
        code: 'table-keys-wrong',
        // The table may belong to another application, whose rows would be lost if it were recreated.
        message: `the table "${wrongKeys}" (configured as "messages") has the keys id (S), at (S), but needs pk (S), sk (S). Keys can't be changed, so don't run any repair on this table. Put the right table's name into LANEKEEPER_TABLES. If you have no such table, create one under a new name`,
      },
    ]);
  });

  it('reports queues and topics that are not FIFO', async () => {
    const targets = { events: await createTopic({}), 'job-count': await createQueue({}) };

    const failures = await checkResources({ ...resources.settings, targets });

    expect(failures.map(({ code, message }) => ({ code, message }))).toEqual([
      {
        code: 'topic-not-fifo',
        message: `the topic "${targets.events}" (configured as "events") is a standard topic, which doesn't keep messages in order. Create a FIFO topic, whose name ends in .fifo, and put it into LANEKEEPER_TARGETS`,
      },
      {
        code: 'queue-not-fifo',
        message: `the queue "${targets['job-count']}" (configured as "job-count") is a standard queue, which doesn't keep messages in order. Create a FIFO queue, whose name ends in .fifo, and put it into LANEKEEPER_TARGETS`,
      },
    ]);
  });

  it('reports each missing resource once, with the variable that configures it', async () => {
    const region = process.env['AWS_REGION'];
    const arn = (service: string, name: string) =>
      `arn:aws:${service}:${region}:000000000000:${name}`;
    const url = resources.settings.targets?.['events']?.replace(/[^/]+$/, 'missing.fifo') ?? '';

    const failures = await checkResources({
      tables: { ...resources.settings.tables, own: 'missing', messages: 'missing' },
      bucket: 'missing-bucket',
      targets: {
        'job-count': url,
        events: arn('sns', 'missing.fifo'),
        mine: arn('sqs', 'missing.fifo'),
        bus: arn('events', 'event-bus/missing'),
      },
    });

    expect(failures.map(({ code }) => code)).toEqual([
      'table-missing',
      'bucket-missing',
      'queue-missing',
      'topic-missing',
      'queue-missing',
      'bus-missing',
    ]);
    expect(failures.map(({ message }) => message)).toMatchObject([
      `the table "missing" (configured as "messages", "own") does not exist in ${region}. Create it, or correct LANEKEEPER_TABLES`,
      `the bucket "missing-bucket" does not exist in ${region}. Create it, or correct LANEKEEPER_BUCKET`,
      `the queue "${url}" (configured as "job-count") does not exist in ${region}. Create it, or correct LANEKEEPER_TARGETS`,
      expect.stringContaining('(configured as "events")'),
      expect.stringContaining('(configured as "mine")'),
      expect.stringContaining('(configured as "bus")'),
    ]);
  });

  it('finds a queue by its ARN', async () => {
    const name = resources.settings.targets?.['events']?.split('/').at(-1);
    const region = process.env['AWS_REGION'];
    const targets = { events: `arn:aws:sqs:${region}:000000000000:${name}` };

    expect(await checkResources({ ...resources.settings, targets })).toEqual([]);
  });

  it('reports an unreachable endpoint once, with its URL', async () => {
    const failures = await checkResources({ ...resources.settings, endpoint: closedPort });

    expect(failures).toMatchObject([
      {
        code: 'endpoint-unreachable',
        message: `can't reach ${closedPort} (ECONNREFUSED). Start the emulator if you use one, or check AWS_ENDPOINT_URL, the region and the network`,
      },
    ]);
  });

  it.each(['127.0.0.1:1', 'somewhere'])(
    'reports a malformed endpoint once: %s',
    async (endpoint) => {
      const failures = await checkResources({ ...resources.settings, endpoint });

      expect(failures).toMatchObject([
        { code: 'endpoint-malformed', message: expect.stringContaining(JSON.stringify(endpoint)) },
      ]);
    },
  );

  it('reports a missing region once', async () => {
    vi.stubEnv('AWS_REGION', undefined);

    expect(await findCodes(resources.settings)).toEqual(['region-missing']);
  });

  it('reports missing credentials once', async () => {
    vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);

    expect(await findCodes(resources.settings)).toEqual(['credentials-missing']);
  });
});
