import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';

describe('a process whose Zod schema rejects asynchronously', () => {
  it.each([
    ['a bad message', { done: ['good'], dead: ['bad'] }],
    ['a bad input', expect.stringContaining('there is no such key')],
    ['a valid put', { id: 'good', keyVersion: 1 }],
  ])('survives %s', async (story, result) => {
    const args = ['--conditions=lanekeeper-source', 'test/core/rejecting-schema.ts', story];

    const { stdout } = await promisify(execFile)(process.execPath, args);

    expect(JSON.parse(stdout)).toEqual(result);
  });
});
