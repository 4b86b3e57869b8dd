import { aws_dynamodb as dynamodb, Stack } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import type { TableReference } from '../../lib/index.ts';
import { checkTable, OrderedWorker } from '../../lib/infra/index.ts';
import { createApp, createStack, entry, importTable } from './stacks.ts';

const partitionKey = { name: 'PK', type: 'binary' } as const;
const shop = { name: 'shop', partitionKey, sortKey: { name: 'SK', type: 'number' } } as const;
const expiring = { ...shop, timeToLiveAttribute: 'expiresAt' };

describe.each(['Table', 'TableV2'] as const)('checkTable with a %s', (kind) => {
  function validate(definition: TableReference, timeToLiveAttribute?: string): string {
    const table = new dynamodb[kind](createStack(), 'Shop', {
      partitionKey: { name: 'PK', type: dynamodb.AttributeType.BINARY },
      sortKey: { name: 'SK', type: dynamodb.AttributeType.NUMBER },
      ...(timeToLiveAttribute && { timeToLiveAttribute }),
    });
    checkTable(table, definition);
    return table.node.validate().join();
  }

  it('accepts a definition that matches', () => {
    expect([validate(shop), validate(shop, 'ttl'), validate(expiring, 'expiresAt')]).toEqual([
      '',
      '',
      '',
    ]);
  });

  it.each<[string, TableReference]>([
    ['pk (S), sk (S)', 'shop'],
    ['PK (B)', { name: 'shop', partitionKey }],
    ['PK (B), SK (S)', { ...shop, sortKey: { name: 'SK', type: 'string' } }],
  ])('refuses the keys %s', (keys, definition) => {
    expect(validate(definition)).toContain(`PK (B), SK (N), but "shop" is defined with ${keys}.`);
  });

  it('refuses a time to live that would never delete a row', () => {
    expect(validate(shop, 'expiresAt')).toContain('is expiresAt, but "shop" is defined with ttl');
    expect(validate(expiring)).toContain('is not set, but "shop" is defined with expiresAt');
  });
});

describe('an imported table of a handler', () => {
  it('is refused by checkTable, which could not check it', () => {
    expect(() => checkTable(importTable(createStack()), shop)).toThrow('that this app creates');
  });

  it('must be in the region of the stack', () => {
    const stack = new Stack(createApp(), 'Test', { env: { region: 'eu-west-1' } });
    const arn = 'arn:aws:dynamodb:us-east-1:123456789012:table/shop';
    const tables = { shop: dynamodb.Table.fromTableArn(stack, 'Shop', arn) };
    new OrderedWorker(stack, 'Orders', { entry, tables });
    expect(stack.node.findAll().flatMap(({ node }) => node.validate())).toEqual([
      expect.stringContaining(
        'tables.shop is in the region us-east-1, but the stack is in eu-west-1',
      ),
    ]);
  });
});
