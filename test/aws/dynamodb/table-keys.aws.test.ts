import { DynamoDBClient, TransactWriteItemsCommand } from '@aws-sdk/client-dynamodb';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { onAws, transactItems } from '../../../lib/aws/index.ts';
import type { TableReference } from '../../../lib/core/ports/table.ts';
import { defineTable } from '../../../lib/index.ts';
import { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { keysContract } from '../../support/contract/keys.contract.ts';
import { schemaWritesContract } from '../../support/contract/schema-writes.contract.ts';
import { tablesContract } from '../../support/contract/tables.contract.ts';
import { uniqueName } from '../support/queues.ts';
import { endpoint } from '../support/real-aws.ts';

const orders = defineTable({
  name: 'orders',
  item: z.looseObject({ orderId: z.string() }),
  partitionKey: 'orderId',
});

/** Creates the tables as `lanekeeper dev` does. */
async function createBackend(tables: readonly TableReference[], prefix = uniqueName()) {
  const resources = await createResources({ endpoint, prefix, tables, queues: [], topics: [] });
  return onAws({ tables: resources.tables });
}

keysContract('DynamoDB', async (tables) => (await createBackend(tables)).store);
tablesContract('DynamoDB', async (tables) => (await createBackend(tables)).store);
schemaWritesContract('DynamoDB', async (tables) => (await createBackend(tables)).store);

it("refuses a duplicate in the user's own transaction on a table with other keys", async () => {
  const backend = await createBackend([orders]);
  const TransactItems = await transactItems(
    [{ put: orders, item: { orderId: 'o-1' }, when: 'absent' }],
    backend,
  );
  const send = () => new DynamoDBClient({}).send(new TransactWriteItemsCommand({ TransactItems }));
  await send();

  await expect(send()).rejects.toMatchObject({
    CancellationReasons: [{ Code: 'ConditionalCheckFailed' }],
  });
});

it("reuses an emulator's table only if it has the keys of the config", async () => {
  const prefix = uniqueName();
  await createBackend([orders], prefix);
  await createBackend([orders], prefix);

  await expect(createBackend(['orders'], prefix)).rejects.toThrow(
    'has the keys orderId (S), but the config has pk (S), sk (S). Delete the table',
  );
});
