import { beforeAll, describe, expect, it } from 'vitest';
import { parseDeadLetterReason } from '../../../lib/batch/retries/dead-letter.ts';
import { deadLetterAttribute } from '../../../lib/core/stored/names.ts';
import { splitLines, withoutPreview } from '../../support/cli.ts';
import { createOrdersQueue } from './orders-queue.ts';

const queue = await createOrdersQueue();
const deadLetters = (...args: readonly string[]) => queue.lanekeeper('dead-letters', ...args);

describe('lanekeeper dead-letters', () => {
  beforeAll(async () => {
    for (const body of ['A1', 'A2', 'B1']) queue.poisonBodies.add(body);
    await queue.send('A1', 'B1', 'A2', 'A3');
    await queue.drain();
  });

  it('lists dead letters by group and error, and shows one with its body', async () => {
    const all = await deadLetters('list', 'orders');
    const byGroup = await deadLetters('list', 'orders', '--group', 'B', '--json');
    const byError = await deadLetters('list', queue.name, '--error', 'other');
    const letter = JSON.parse(byGroup.stdout);
    const show = await deadLetters('list', 'orders', '--id', letter.id);

    expect(splitLines(all.stdout)).toHaveLength(4);
    expect(splitLines(all.stdout)[1]).toMatch(/^[AB] +.* +1 +bad +[AB][12] is bad$/);
    expect(letter).toMatchObject({ name: 'orders', group: 'B', error: 'bad', attempt: 1 });
    expect(letter).not.toHaveProperty('body');
    expect(byError.stdout).toBe('no dead letters found\n');
    expect(splitLines(show.stdout).slice(1)).toEqual([
      expect.stringContaining(letter.id),
      '',
      'B1',
    ]);
  });

  it('redrives a group in order, and nothing in a dry run', async () => {
    queue.poisonBodies.clear();

    const dryRun = await deadLetters('redrive', 'orders', '--group', 'A', '--dry-run');
    const redrive = await deadLetters('redrive', 'orders', '--group', 'A', '--yes');
    await queue.drain();
    const remaining = await deadLetters('list', 'orders', '--json');

    expect(splitLines(dryRun.stdout)).toHaveLength(3);
    expect(splitLines(dryRun.stderr)).toEqual([
      'A redriven message runs after the newer messages of its group, so it can overwrite their work with older data.',
      'would send back 2 dead letters',
    ]);
    expect(redrive.stdout).toMatch(/^(sent back message \S+ of group A\n){2}$/);
    expect(withoutPreview(redrive.stderr)).toBe('sent back 2 dead letters\n');
    expect(queue.processedBodies).toEqual(['A3', 'A1', 'A2']);
    expect(JSON.parse(remaining.stdout)).toMatchObject({ group: 'B' });
  });

  it('purges only with either a filter or --all, and nothing in a dry run', async () => {
    const neither = await deadLetters('purge', 'orders', '--yes');
    const both = await deadLetters('purge', 'orders', '--all', '--group', 'B', '--yes');
    const dryRun = await deadLetters('purge', 'orders', '--all', '--dry-run');
    const purge = await deadLetters('purge', 'orders', '--all', '--yes');
    const remaining = await deadLetters('list', 'orders');

    expect([neither.code, both.code, dryRun.code, purge.code]).toEqual([2, 2, 0, 0]);
    expect(splitLines(dryRun.stdout)).toHaveLength(2);
    expect(dryRun.stderr).toBe('would delete 1 dead letter\n');
    expect(purge.stdout).toMatch(/^deleted message \S+ of group B\n/);
    expect(withoutPreview(purge.stderr)).toBe('deleted 1 dead letter\n');
    expect(remaining.stdout).toBe('no dead letters found\n');
  });

  it('explains that it needs the source queue if it gets the dead-letter queue', async () => {
    const { code, stderr } = await deadLetters('list', queue.name.replace('.fifo', '-dead.fifo'));

    expect(stderr).toContain('has no dead-letter queue. Pass the source queue');
    expect(code).toBe(1);
  });

  it('says so if it stops at its limit', async () => {
    for (const body of ['C1', 'C2', 'C3']) queue.poisonBodies.add(body);
    await queue.send('C1', 'C2', 'C3');
    await queue.drain();

    const purge = await deadLetters('purge', 'orders', '--all', '--limit', '1', '--yes');
    const redrive = await deadLetters('redrive', 'orders', '--limit', '1', '--yes');

    const notice = 'stopped at --limit 1, so more dead letters may match. Raise it to include them';
    expect(splitLines(withoutPreview(purge.stderr))).toEqual([notice, 'deleted 1 dead letter']);
    expect(splitLines(withoutPreview(redrive.stderr))).toEqual([notice, 'sent back 1 dead letter']);
  });

  it('does not blame SQS for a dead letter that had space only for its code', () => {
    expect(parseDeadLetterReason({ [deadLetterAttribute]: '{"code":"bad"}' })).toEqual({
      error: 'bad',
      reason:
        'the reason did not fit into the dead letter. Look for it in the log of the function that processed the message',
    });
  });
});
