import { afterEach, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../lib/aws/index.ts';
import { createJobs, createTables, defineJob, defineTable } from '../../lib/index.ts';
import { createQueueHandler } from '../support/queues.ts';

const limits = {
  timeout: 60_000,
  visibility: 360_000,
  batchSize: 10,
  maxReceiveCount: 1_000,
  retention: 1_209_600_000,
  margin: 2_000,
};

afterEach(() => void vi.unstubAllEnvs());

/** Sets LANEKEEPER_FUNCTION, and returns a function that creates a handler. */
const prepareStart = (value: unknown, maxAttempts = 4) => {
  vi.stubEnv('LANEKEEPER_FUNCTION', typeof value === 'string' ? value : JSON.stringify(value));
  vi.stubEnv('AWS_REGION', 'eu-west-1');
  vi.stubEnv('LANEKEEPER_TABLES', '{"messages":"messages"}');
  vi.stubEnv(
    'LANEKEEPER_TARGETS',
    '{"dead-letters":"arn:aws:sqs:eu-west-1:123456789012:dead.fifo"}',
  );
  const retry = { maxAttempts };
  return () => createQueueHandler({ parse: String, handle: async () => {}, retry }, onAws());
};

describe('the limits of a function on AWS', () => {
  it('are read from the environment and checked when the handler is created', () => {
    expect(prepareStart(limits)).not.toThrow();
    expect(prepareStart({ ...limits, maxReceiveCount: 4 })).toThrow(
      expect.objectContaining({ code: 'settings-conflict' }),
    );
    expect(onAws().functionLimits).toEqual({ ...limits, maxReceiveCount: 4 });
  });

  it('are optional', () => {
    expect(prepareStart('', 5_000)).not.toThrow();
    expect(onAws().functionLimits).toBeUndefined();
  });

  it.each<[string, unknown, RegExp]>([
    ['invalid JSON', '{', /but timeout is missing, visibility is missing, batchSize is missing, /],
    ['null', 'null', /but timeout is missing, /],
    ['a missing number', { ...limits, margin: undefined }, /but margin is missing$/],
    ['a string', { ...limits, timeout: '1 minute' }, /but timeout is "1 minute"$/],
    ['zero', { ...limits, maxReceiveCount: 0 }, /but maxReceiveCount is 0$/],
    ['a negative number', { ...limits, retention: -1 }, /but retention is -1$/],
  ])('are rejected with the name of the variable: %s', (_, value, message) => {
    expect(prepareStart(value)).toThrow(
      expect.objectContaining({
        code: 'setting-malformed',
        facts: { variable: 'LANEKEEPER_FUNCTION' },
        message: expect.stringMatching(/^the environment variable LANEKEEPER_FUNCTION must be /),
      }),
    );
    expect(prepareStart(value)).toThrow(message);
  });
});

it('a client needs its variables only at its first call, so that a test can import its file', async () => {
  vi.stubEnv('LANEKEEPER_TABLES', '');
  const job = defineJob({ name: 'greet', input: z.null(), async run() {} });

  const jobs = createJobs(onAws());

  await expect(jobs.get(job, 'a')).rejects.toThrow(
    /LANEKEEPER_TABLES is not set.* load \.lanekeeper\/dev\.env/,
  );
});

it.each([
  ['a function of your own', ''],
  ['a QueueFunction', '{}'],
])('%s that uses a job without the grant is told to call grantSubmit', async (_, tables) => {
  vi.stubEnv('LANEKEEPER_TABLES', tables);
  const job = defineJob({ name: 'greet', input: z.null(), async run() {} });

  await expect(createJobs(onAws()).submit(job, { key: 'a', input: null })).rejects.toThrow(
    'grantSubmit',
  );
});

it.each([
  ['no variable', '', /LANEKEEPER_TABLES is not set.* grantReadTables/],
  ['other tables', '{"jobs":"a"}', /no table "wallets" \(it has: jobs\).* grantReadTables/],
])('a reader of tables with %s is told to call grantReadTables', async (_, variable, message) => {
  vi.stubEnv('LANEKEEPER_TABLES', variable);
  const wallets = defineTable({
    name: 'wallets',
    item: z.object({ id: z.string() }),
    partitionKey: 'id',
  });

  const tables = createTables(onAws());

  await expect(tables.get(wallets, { id: 'a' })).rejects.toThrow(message);
  await expect(tables.query(wallets, { id: 'a' }).toArray()).rejects.toThrow(message);
  await expect(tables.scan(wallets).toArray()).rejects.toThrow(message);
});
