import { expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import type { Store, StoreWrite } from '../../../lib/core/ports/store.ts';
import { useFakeCredentials } from '../support/credentials.ts';
import { type StubResponse, startServer, startStubEndpoint } from '../support/stub-endpoint.ts';

useFakeCredentials();

const errorResponse = (name: string, fields: object, status = 400): StubResponse => ({
  status,
  headers: { 'content-type': 'application/x-amz-json-1.0' },
  body: JSON.stringify({ __type: `com.amazonaws.dynamodb.v20120810#${name}`, ...fields }),
});
const invalid = (message: string) => errorResponse('ValidationException', { message });
const cancelled = (Message: string) =>
  errorResponse('TransactionCanceledException', {
    message: 'Transaction cancelled [None, ValidationError]',
    CancellationReasons: [{ Code: 'None' }, { Code: 'ValidationError', Message }],
  });

const openStore = (endpoint: string) => onAws({ endpoint, tables: { orders: 'orders' } }).store;
const put = (pk: string): StoreWrite => ({
  kind: 'put',
  table: 'orders',
  key: { pk },
  when: [],
  fields: {},
});
const commitOne = (store: Store) => store.commit([put('a')]);
const commitTwo = (store: Store) => store.commit([put('a'), put('b')]);

const mismatch = 'The provided key element does not match the schema';
const held = {
  code: 'key-mismatched',
  action: 'wait',
  message: expect.stringContaining('"orders"'),
};

it.each<[string, StubResponse, (store: Store) => Promise<unknown>, object]>([
  ['a read with other keys', invalid(mismatch), (store) => store.read('orders', { pk: 'a' }), held],
  ['a put with other keys', invalid('Missing the key orderId in the item'), commitOne, held],
  [
    'a key of another type',
    invalid('Type mismatch for key pk expected: N actual: S'),
    commitOne,
    held,
  ],
  ['a transaction with other keys', cancelled(mismatch), commitTwo, held],
  [
    'a transaction with a large row',
    cancelled('Item size has exceeded the maximum allowed size'),
    commitTwo,
    { code: 'row-too-large', action: 'give-up' },
  ],
  [
    'a query of the index "tenant" while it is being built',
    invalid('Cannot read from backfilling global secondary index: tenant'),
    (store) => Array.fromAsync(store.query('orders', { index: 'tenant', pk: 'a' })),
    { code: 'index-missing', action: 'wait' },
  ],
])('explains why DynamoDB rejects %s', async (_, response, send, failure) => {
  await using endpoint = await startStubEndpoint(() => response);

  await expect(send(openStore(endpoint.url))).rejects.toMatchObject(failure);
});

it('says whether the SDK had sent a refused write before', async () => {
  const responses = [errorResponse('InternalServerError', {}, 500)];
  const refusal = errorResponse('ConditionalCheckFailedException', { Item: { pk: { S: 'a' } } });
  await using endpoint = await startStubEndpoint(() => responses.shift() ?? refusal);
  const store = openStore(endpoint.url);
  const refused = { kind: 'refused', index: 0, row: { pk: 'a' } };

  expect(await commitOne(store)).toEqual({ ...refused, wasResent: true });
  expect(await commitOne(store)).toEqual(refused);
});

it.each([
  ['is no HTTP', 'nonsense\r\n\r\n'],
  ['ends in the middle of its JSON', 'HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{"Attr'],
])('says that a write is unconfirmed if its response %s', async (_, response) => {
  await using server = await startServer((request) => {
    request.resume().on('end', () => request.socket.end(response));
  });

  expect(await commitOne(openStore(server.url))).toEqual({ kind: 'unconfirmed' });
});

it('asks for the old row only in a write with a condition, since a role may not read it', async () => {
  await using endpoint = await startStubEndpoint(() => ({ body: '{}' }));

  await openStore(endpoint.url).commit([
    put('a'),
    { ...put('b'), when: [{ kind: 'absent', guard: 'new' }] },
  ]);

  const [plain, conditional] = JSON.parse(endpoint.requests.join()).TransactItems;
  expect(plain.Put).not.toHaveProperty('ReturnValuesOnConditionCheckFailure');
  expect(conditional.Put).toHaveProperty('ReturnValuesOnConditionCheckFailure', 'ALL_OLD');
});
