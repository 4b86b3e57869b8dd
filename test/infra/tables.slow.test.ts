import { aws_dynamodb as dynamodb, Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  defineConsumer,
  defineQueue,
  defineTable,
  snapshotProjection,
  type Table,
} from '../../lib/index.ts';
import { listPermissions } from './permissions.ts';
import {
  createApp,
  createLanekeeper,
  createStack,
  defineEmptyJob,
  memoize,
  ownTable,
  toTemplate,
} from './stacks.ts';

const item = v.object({
  PK: v.instance(Uint8Array),
  SK: v.number(),
  pk: v.string(),
  sk: v.string(),
});
const partitionKey = { name: 'PK', type: 'binary' } as const;
const settings = {
  name: 'shop',
  item,
  partitionKey,
  sortKey: { name: 'SK', type: 'number' },
} as const;
const shop = defineTable(settings);
const expiring = defineTable({ ...settings, timeToLiveAttribute: 'expiresAt' });

describe('a table in uses', () => {
  const getStack = memoize(() => {
    const jobs = [
      defineEmptyJob('sell', { uses: [expiring] }),
      defineEmptyJob('count', { uses: [expiring.readOnly] }),
      defineEmptyJob('greet'),
    ];
    const lanekeeper = createLanekeeper({ jobs, consumers: [], monitoring: false });
    return { lanekeeper, template: toTemplate(Stack.of(lanekeeper)) };
  });

  it('is created with its keys, and retained', () => {
    getStack().template.hasResource('AWS::DynamoDB::Table', {
      DeletionPolicy: 'Retain',
      Properties: {
        AttributeDefinitions: [
          { AttributeName: 'PK', AttributeType: 'B' },
          { AttributeName: 'SK', AttributeType: 'N' },
        ],
        TimeToLiveSpecification: { AttributeName: 'expiresAt' },
        DeletionProtectionEnabled: true,
      },
    });
    // With another id, CloudFormation would replace the table.
    expect(getStack().lanekeeper.table('shop').node.path).toBe('Test/Lanekeeper/Table-shop');
  });

  it.each([
    ['sell', 'ConditionCheckItem DeleteItem GetItem PutItem Query Scan UpdateItem'],
    ['count', 'GetItem Query Scan'],
    ['greet', ''],
  ])('gives the job %s the actions "%s"', (job, actions) => {
    const permissions = listPermissions(getStack().template)[`Job${job}FunctionRole`] ?? [];

    expect(
      permissions
        .flatMap((line) => /^dynamodb:(\w+) on Tableshop$/.exec(line)?.[1] ?? [])
        .join(' '),
    ).toBe(actions);
  });
});

describe.each(['Table', 'TableV2'] as const)('an existing %s', (kind) => {
  function validate(definition: Table, timeToLiveAttribute?: string, hasProjection = true): string {
    const stack = createStack();
    const table = new dynamodb[kind](stack, 'Shop', {
      partitionKey: { name: 'PK', type: dynamodb.AttributeType.BINARY },
      sortKey: { name: 'SK', type: dynamodb.AttributeType.NUMBER },
      ...(timeToLiveAttribute && { timeToLiveAttribute }),
    });
    const orders = defineQueue({
      name: 'orders',
      schema: v.string(),
      uses: [definition],
      handle: async () => {},
    });
    const job = defineEmptyJob('copy');
    const change = () => ({ kind: 'skip' }) as const;
    const states = snapshotProjection({ events: job, name: 'states', table: definition, change });
    const consumer = defineConsumer({ name: 'states', events: job, projections: [states] });
    const consumers = hasProjection ? [consumer] : [];
    const props = { jobs: [job], consumers, queues: [orders], monitoring: false };
    return createLanekeeper({ ...props, tables: { [definition.name]: table } }, stack)
      .node.validate()
      .join();
  }

  it('is accepted if its definition matches', () => {
    expect([
      validate(shop, undefined, false),
      validate(shop, 'ttl'),
      validate(expiring, 'expiresAt'),
    ]).toEqual(['', '', '']);
  });

  it.each<[string, Table]>([
    ['pk (S), sk (S)', ownTable],
    ['PK (B)', defineTable({ name: 'shop', item, partitionKey })],
    ['PK (B), sk (S)', defineTable({ ...settings, sortKey: 'sk' })],
  ])('is refused for the keys %s', (keys, definition) => {
    expect(validate(definition, 'ttl')).toContain(
      `PK (B), SK (N), but its defineTable in lanekeeper.config.ts has ${keys}.`,
    );
  });

  it('is refused if its time to live would never delete the removed rows of a projection', () => {
    expect(validate(shop, 'expiresAt')).toMatch(
      /is expiresAt, but .* needs it to be "ttl"\. Pass timeToLiveAttribute: 'expiresAt' to defineTable/,
    );
    expect(validate(expiring)).toMatch(
      /is not set, but .* needs it to be "expiresAt".* DynamoDB deletes a row/,
    );
  });
});

describe('an imported table', () => {
  it('must be in the region of the stack', () => {
    const stack = new Stack(createApp(), 'Test', { env: { region: 'eu-west-1' } });
    const arn = 'arn:aws:dynamodb:us-east-1:123456789012:table/own';
    const tables = { own: dynamodb.Table.fromTableArn(stack, 'Own', arn) };
    createLanekeeper({ jobs: [defineEmptyJob('copy', { uses: [ownTable] })], tables }, stack);
    expect(stack.node.findAll().flatMap(({ node }) => node.validate())).toEqual([
      expect.stringContaining(
        'tables.own is in the region us-east-1, but the stack is in eu-west-1',
      ),
    ]);
  });
});
