import { describe, expect, it } from 'vitest';
import { countRowBytes } from '../../../lib/core/values/dynamodb-json.ts';
import { days, hours } from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { type Code, submitSteps } from './helpers.ts';

/** Runs a job to its end, and returns the write units of each write to its row, without those of the indexes. */
async function countUnits(code: Code): Promise<string[]> {
  const backend = createTestBackend();
  const commit = backend.store.commit.bind(backend.store);
  const writes: string[] = [];
  backend.store.commit = async (transaction, scope) => {
    const before = backend.storedJob('steps', 'a');
    const result = await commit(transaction, scope);
    const after = backend.storedJob('steps', 'a');
    // DynamoDB charges for the larger of the old and the new row.
    const units = Math.ceil(Math.max(countRowBytes(before), countRowBytes(after)) / 1024);
    const label = before['status'] === after['status'] ? 'save' : after['status'];
    if (transaction[0]?.table === 'jobs') writes.push(`${label} ${units}`);
    return result;
  };
  const { deliver, wakeAfter, row } = await submitSteps(code, {}, backend);
  await deliver();
  while (row().status === 'waiting') {
    await wakeAfter(days(3));
    await deliver();
  }
  return writes;
}

describe('the write units', () => {
  it.each<[string, Code, string]>([
    ['a job without steps', async () => {}, 'succeeded 1'],
    ['a step', (job) => job.step('a', () => {}), 'save 1, succeeded 1'],
    [
      'a step with 4 KB',
      async (job) => void (await job.step('a', () => 'x'.repeat(4_094))),
      'save 5, succeeded 5',
    ],
    [
      'a wait',
      (job) => job.sleep('a', hours(1)),
      'waiting 1, queued 1, running 1, save 1, succeeded 1',
    ],
  ])('of %s are one per KB of the row', async (_, code, writes) => {
    expect((await countUnits(code)).join(', ')).toBe(`queued 1, running 1, ${writes}`);
  });
});
