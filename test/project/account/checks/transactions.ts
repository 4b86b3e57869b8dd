import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  GetItemCommand,
  PutItemCommand,
  type TransactionCanceledException,
  type TransactWriteItem,
  TransactWriteItemsCommand,
} from '@aws-sdk/client-dynamodb';
import { getErrorName } from '../../../../lib/aws/errors.ts';
import { createTables } from '../../../../lib/index.ts';
import { counter, counts } from '../app/definitions.ts';
import { type Assumption, NotChecked, outlast, waitFor } from '../assumption.ts';
import { type Context, waitForSuccess } from '../context.ts';

const paper = 'Idziorek et al., USENIX ATC 2023, sections 3.3 and 4';
const rounds = 40;
const absent = 'attribute_not_exists(id)';
const present = 'attribute_exists(id)';

export const transactions: readonly Assumption[] = [
  {
    id: 'open-transaction',
    claim:
      'If a transaction is in the middle of creating a row, another write that tries to create the same row conflicts with that transaction. The two can therefore never both create the row',
    source: paper,
    code: 'lib/jobs/submit/submit.ts',
    method: 'Races a conditional put against such a transaction, and must see a conflict',
    async check(context) {
      const { clients, outputs, signal } = context;
      let conflicts = 0;
      for (let round = 0; round < rounds; round++) {
        const ids = listIds(`race-${round}`);
        const Item = { id: { S: ids[0] ?? '' } };
        const put = new PutItemCommand({
          TableName: outputs.LogTable,
          Item,
          ConditionExpression: absent,
        });
        // Each round starts the put a little later, so that some arrive while the transaction is open.
        const answers = await Promise.all([
          createRows(context, ids),
          sleep(round, undefined, { signal }).then(() => toAnswer(clients.dynamo.send(put))),
        ]);
        assert.ok(
          answers.some((answer) => answer !== 'committed'),
          'Both have created the row.',
        );
        if (answers[1] === 'conflict') conflicts++;
      }
      if (conflicts === 0) throw new NotChecked(`None of ${rounds} puts met an open transaction.`);
      return `${conflicts} of ${rounds} puts got a conflict, and no row was created twice.`;
    },
  },
  {
    id: 'half-transaction',
    claim:
      'The conditions of a transaction see either all the writes of another transaction or none of them',
    source: paper,
    code: 'lib/jobs/engine/job-writes.ts',
    method:
      'While a transaction creates 25 rows, others demand that one exists and another does not',
    async check(context) {
      const TableName = context.outputs.LogTable;
      const demand = (id = '', ConditionExpression: string) => ({
        ConditionCheck: { TableName, Key: { id: { S: id } }, ConditionExpression },
      });
      let conflicts = 0;
      for (let round = 0; round < rounds; round++) {
        const ids = listIds(`half-${round}`);
        const look = async (index: number) => {
          await sleep(round + 10 * index, undefined, { signal: context.signal });
          return transact(context, [
            demand(ids[index], present),
            demand(ids.at(-1 - index), absent),
          ]);
        };
        const [, ...answers] = await Promise.all([
          createRows(context, ids),
          ...[0, 1, 2, 3].map(look),
        ]);
        assert.ok(!answers.includes('committed'), 'A transaction has seen half of another.');
        conflicts += answers.filter((answer) => answer === 'conflict').length;
      }
      if (conflicts === 0)
        throw new NotChecked(`None of ${4 * rounds} transactions met an open one.`);
      return `${conflicts} of ${4 * rounds} transactions got a conflict, and none committed.`;
    },
  },
  {
    id: 'request-token',
    claim:
      'If a transaction is sent again with the same `ClientRequestToken`, the second request succeeds, but the writes are applied only once',
    source: 'API reference of TransactWriteItems, "ClientRequestToken"',
    code: 'lib/aws/dynamodb/dynamo-store.ts',
    method: 'Sends an addition twice, and reads the sum',
    async check({ clients: { dynamo }, outputs }) {
      const row = { TableName: outputs.LogTable, Key: { id: { S: 'token' } } };
      const addition = {
        UpdateExpression: 'ADD n :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
      };
      const TransactItems = [{ Update: { ...row, ...addition } }];
      const input = { TransactItems, ClientRequestToken: crypto.randomUUID() };
      await dynamo.send(new TransactWriteItemsCommand(input));
      await dynamo.send(new TransactWriteItemsCommand(input));
      const { Item } = await dynamo.send(new GetItemCommand({ ...row, ConsistentRead: true }));
      assert.equal(Item?.['n']?.N, '1', `The sum is ${Item?.['n']?.N}.`);
      return 'The sum is 1.';
    },
  },
  {
    id: 'row-missing',
    claim:
      "When DynamoDB cancels a transaction, it says which condition has failed. This lets lanekeeper report the `row-missing` error when a job updates a row that doesn't exist. The update doesn't create the row",
    source: 'API reference of TransactWriteItems, "CancellationReasons"',
    code: 'lib/jobs/tables/checked-write.ts',
    method: 'Runs a job that adds to a missing row, then saves the row and retries the job',
    async check(context) {
      const { jobs, backend, signal } = context;
      const key = { id: 'late' };
      const readRow = () => createTables(backend).get(counts, key);
      await outlast(signal, () => jobs.submit(counter, { key: key.id, input: null }));
      const view = await waitFor(signal, {
        what: 'the job to fail',
        read: () => jobs.get(counter, key.id),
        until: (seen) => seen?.ended === true,
      });
      const code = view?.status === 'failed' && view.failure.code;
      assert.equal(code, 'row-missing', `The job ended as ${JSON.stringify(view)}`);
      assert.equal(await readRow(), undefined, 'The update has created the row.');

      const fields = { owner: 'ada', count: 1 };
      await backend.store.commit([{ kind: 'put', table: counts.name, key, fields, when: [] }]);
      await jobs.retry(counter, key.id);
      await waitForSuccess(context, counter, key.id);
      assert.deepEqual(await readRow(), { ...key, ...fields, count: 2 });
      return 'The job failed with row-missing, and its retry added to the saved row once.';
    },
  },
];

const listIds = (prefix: string) => Array.from({ length: 25 }, (_, index) => `${prefix}-${index}`);

function createRows(context: Context, ids: readonly string[]) {
  const put = { TableName: context.outputs.LogTable, ConditionExpression: absent };
  return transact(
    context,
    ids.map((id) => ({ Put: { ...put, Item: { id: { S: id } } } })),
  );
}

const transact = ({ clients }: Context, TransactItems: TransactWriteItem[]) =>
  toAnswer(clients.dynamo.send(new TransactWriteItemsCommand({ TransactItems })));

async function toAnswer(request: Promise<unknown>): Promise<'committed' | 'conflict' | 'refused'> {
  try {
    await request;
    return 'committed';
  } catch (error) {
    const { CancellationReasons = [] } = error as TransactionCanceledException;
    const codes = [getErrorName(error), ...CancellationReasons.map(({ Code }) => Code)].join();
    if (codes.includes('TransactionConflict')) return 'conflict';
    if (/ConditionalCheckFailed|TransactionCanceled/.test(codes)) return 'refused';
    throw error;
  }
}
