import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws, transactItems } from '../../../lib/aws/index.ts';
import { defineJob } from '../../../lib/index.ts';
import { prepareWrites } from '../../../lib/jobs/submit/prepare-writes.ts';
import { createMemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { createTestBackend } from '../../support/backend.ts';
import { accounts, ada, withdrawal } from './helpers.ts';

const settings = { input: z.null(), run: async () => {} };
const plain = defineJob({ name: 'plain', ...settings });
const grouped = defineJob({ name: 'grouped', ...settings, group: () => 'ada' });

function prepare(writes: unknown, maxWrites = 99) {
  const backend = createTestBackend();
  const store = createMemoryStore(backend.stream, [accounts]);
  return prepareWrites({ backend: { ...backend, store }, call: 'job.commit', maxWrites }, writes);
}

describe('a list of writes', () => {
  const update = { update: accounts, key: ada };

  it.each([
    [withdrawal, 'job.commit needs an array of writes, got object'],
    [
      [withdrawal, undefined],
      'writes[1] of job.commit needs exactly one of the fields put, update, delete, check, submit',
    ],
    [[{ ...update, delete: accounts }], 'needs exactly one of'],
    [
      [{ ...update, update: 'accounts' }],
      'needs the result of defineTable in its field "update", got string',
    ],
    [[{ ...update, sett: {} }], 'has the unknown setting "sett"'],
    [[{ ...update, set: { note: new Date() } }], 'set.note'],
    [
      [{ ...update, add: { balance: undefined } }],
      'needs a number in the field "balance" of "add", got undefined',
    ],
    // An update that only leaves the set out would keep a role that was revoked.
    [
      [{ ...update, set: { roles: new Set() } }],
      'To clear a top-level field in an update, list it in "remove"',
    ],
    [[{ ...update, set: ada }], 'can\'t change the key field "id"'],
    [
      [{ ...update, key: { ...ada, balance: 1 } }],
      'must be { id: string }, got { id: string, balance: number }',
    ],
    [[{ delete: accounts, key: { id: 7 } }], 'must be { id: string }, got { id: number }'],
    [[{ put: accounts, item: ada }], 'doesn\'t match the schema of table "accounts": balance: '],
    [
      [{ ...update, set: { balance: '1' } }],
      "set of writes[0] of job.commit doesn't match the schema",
    ],
    [[{ check: accounts, key: ada }], 'needs a condition in its field "when"'],
    [[withdrawal, update], 'two writes to the same row'],
    [[{ submit: plain, key: 'a', input: 1 }], 'the input of job "plain" is invalid'],
    [[{ submit: plain, key: 'a', input: null, when: 'absent' }], 'unknown setting "when"'],
  ])('is refused if it has a mistake (%#)', async (writes, message) => {
    await expect(prepare(writes)).rejects.toThrow(message);
  });

  it.each([
    [[], 'Leave "when" out'],
    [{}, 'Leave "when" out'],
    [[{}], 'Leave "when" out'],
    ['present', `invalid "when". Use 'exists', 'absent'`],
    [{ balance: 100 }, 'a comparison such as { eq: … } in when.balance'],
    [{ balance: undefined }, 'in when.balance'],
    [{ balance: {} }, 'in when.balance'],
    [{ balance: { gte: undefined } }, 'the type undefined in when.balance.gte'],
    [{ balance: { gte: Number.NaN } }, 'when.balance.gte'],
    [{ balance: { ge: 1 } }, 'the unknown comparison when.balance.ge'],
    [{ isFrozen: { gt: false } }, 'the type boolean in when.isFrozen.gt'],
    [{ tags: { eq: [] } }, 'the type object in when.tags.eq'],
    [{ note: { exists: 'no' } }, 'true or false in when.note.exists'],
  ])(
    'is refused with the condition %j, which could always or never hold',
    async (when, message) => {
      await expect(prepare([{ ...update, when }])).rejects.toThrow(message);
    },
  );

  it('counts a job with a group twice', async () => {
    const writes = [
      withdrawal,
      ...[plain, grouped].map((submit) => ({ submit, key: 'a', input: null })),
    ];

    expect((await prepare(writes, 4)).map(({ index }) => index)).toEqual([0, 1, 2, 2]);
    await expect(prepare(writes, 3)).rejects.toThrow('takes at most 3 writes, got 4');
  });
});

it('turns writes and submissions into the items of your own transaction', async () => {
  const backend = onAws({ tables: { jobs: 'Jobs', accounts: 'Accounts' } });
  const submission = { submit: plain, key: 'a', input: null };

  expect(await transactItems([submission, withdrawal, submission], backend)).toMatchObject([
    { Put: { TableName: 'Jobs', Item: { key: { S: 'a' } } } },
    {
      Update: {
        TableName: 'Accounts',
        Key: { id: { S: 'ada' } },
        ConditionExpression: '#n0 >= :v0',
      },
    },
  ]);
});

describe('a put', () => {
  it('stores the defaults of the schema, so that an update can add to them', async () => {
    const [prepared] = await prepare([{ put: accounts, item: { ...ada, balance: 1 } }]);

    expect(prepared?.write).toMatchObject({ fields: { balance: 1, withdrawals: 0 } });
  });
});
