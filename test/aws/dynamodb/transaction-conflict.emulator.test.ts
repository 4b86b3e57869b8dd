import * as v from 'valibot';
import { beforeAll, describe, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { type DynamoError, startProxy } from '../support/proxy.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';

const orderedJob = defineJob({
  name: 'count',
  input: v.object({}),
  group: () => 'G',
  run: async () => {},
});

const create = (pk: string): StoreWrite => ({
  kind: 'put',
  table: 'own',
  key: { pk, sk: 'a' },
  when: [{ kind: 'absent', guard: 'row' }],
  fields: {},
});

const always = (error: DynamoError): DynamoError[] => Array(100).fill(error);

let resources: TestResources;
beforeAll(async () => {
  resources = await createTestResources();
});

describe.concurrent('a write that DynamoDB turns away', () => {
  it('is sent again until it is committed, with a new token after each cancellation', async ({
    expect,
  }) => {
    await using proxy = await startProxy();
    proxy.reject('TransactWriteItems', ['conflict', 'throttled']);
    const jobs = createJobs(resources.connectVia(proxy.url));

    const submission = await jobs.submit(orderedJob, { key: 'a', input: {} });

    expect(submission).toMatchObject({ created: true, status: 'queued' });
    expect(new Set(proxy.tokens).size).toBe(3);
  });

  it.for([
    ['TransactWriteItems', 'conflict', 'write-conflict', /spread the writes/],
    ['PutItem', 'conflict', 'write-conflict', /spread the writes/],
    ['TransactWriteItems', 'throttled', 'write-throttled', /capacity/],
  ] as const)('ends in a failure with advice: %s, %s', async (row, { expect }) => {
    const [operation, error, code, advice] = row;
    await using proxy = await startProxy();
    proxy.reject(operation, always(error));
    const writes = operation === 'PutItem' ? [create('hot')] : [create('hot'), create('other')];

    await expect(resources.connectVia(proxy.url).store.commit(writes)).rejects.toMatchObject({
      name: 'Failure',
      code,
      message: expect.stringMatching(advice),
      facts: { tables: 'own' },
    });
  });
});

describe.concurrent('a write whose first response was lost', () => {
  /** Applies the first send and drops its response. The following sends get the errors. */
  async function commitInDoubt(writes: readonly StoreWrite[], errors: readonly DynamoError[]) {
    await using proxy = await startProxy();
    const operation = writes.length === 1 ? 'PutItem' : 'TransactWriteItems';
    const holding = proxy.hold(operation, 'response');
    const commit = resources.connectVia(proxy.url).store.commit(writes);
    const hold = await holding;
    proxy.reject(operation, errors);
    hold.drop();
    return { result: await commit, tokens: proxy.tokens };
  }

  it.for<readonly DynamoError[]>([['throttled', 'throttled'], ['conflict']])(
    'stays in doubt when it is refused later: %s',
    async (errors, { expect }) => {
      const { result } = await commitInDoubt([create(`doubt-${errors}`)], errors);

      expect(result).toMatchObject({ kind: 'refused', wasResent: true });
    },
  );

  it.for(['conflict', 'in-progress'] as const)(
    'is unconfirmed, and keeps its token, if every later send ends in %s',
    async (error, { expect }) => {
      const writes = [create(`${error}-1`), create(`${error}-2`)];

      const { result, tokens } = await commitInDoubt(writes, always(error));

      expect(result).toEqual({ kind: 'unconfirmed' });
      expect(new Set(tokens).size).toBe(1);
    },
  );

  it('is not confused with one that was only throttled before its refusal', async ({ expect }) => {
    await using proxy = await startProxy();
    const { store } = resources.connectVia(proxy.url);
    await store.commit([create('taken')]);
    proxy.reject('PutItem', ['throttled']);

    expect(await store.commit([create('taken')])).not.toHaveProperty('wasResent');
  });
});
