import { beforeAll, describe, expect, it } from 'vitest';
import { formatGroup, formatGroups } from '../../lib/cli/groups.ts';
import type { Instant } from '../../lib/core/time.ts';
import type { ParkedMessageView } from '../../lib/operations/queues/views.ts';
import { splitLines } from '../support/cli.ts';
import { createOrdersQueue } from './orders-queue.ts';

const { lanekeeper, ...queue } = await createOrdersQueue('park');

describe('lanekeeper groups', () => {
  beforeAll(async () => {
    queue.poisonBodies.add('A1');
    await queue.send('A1', 'A2', 'B1', 'A3');
    await queue.drain();
  });

  it('lists a parked group with its reason, and shows its messages in order without their bodies', async () => {
    const list = await lanekeeper('groups', 'list', '--queue', queue.name);
    const show = await lanekeeper('groups', 'show', 'orders', 'A', '--json');

    expect(splitLines(list.stdout)).toEqual([
      expect.stringMatching(/^QUEUE +GROUP +MESSAGES +PARKED FOR +CODE +REASON$/),
      expect.stringMatching(/ A +3 +\d+ s +bad +A1 is bad$/),
    ]);
    expect(JSON.parse(show.stdout)).toMatchObject({
      parked: { messages: 3, code: 'bad' },
      messages: [{ attempts: 1 }, { attempts: 0 }, { attempts: 0 }],
    });
    expect(show.stdout).not.toContain('A2');
  });

  it('releases the first message or all of them, and none in a dry run', async () => {
    queue.poisonBodies.clear();
    const dryRun = await lanekeeper('groups', 'release', 'orders', 'A', '--dry-run');
    await queue.drain();
    expect(dryRun.stdout).toContain('The handler of orders gets 3 messages again, in order.');
    expect(queue.processedBodies).toEqual(['B1']);

    const first = await lanekeeper('groups', 'release', queue.name, 'A', '--first');
    await queue.drain();
    expect(first.stdout).toBe('Sent a request to release the first of 3 messages of group A.\n');
    expect(queue.processedBodies).toEqual(['B1', 'A1']);

    const all = await lanekeeper('groups', 'release', queue.name, 'A');
    await queue.send('A4');
    await queue.drain();
    expect(all.stdout).toBe('Sent a request to release 2 messages of group A.\n');
    expect(queue.processedBodies).toEqual(['B1', 'A1', 'A2', 'A3', 'A4']);

    const list = await lanekeeper('groups', 'list', '--queue', queue.name);
    expect(list.stdout).toBe('no parked groups\n');
    expect([dryRun.code, first.code, all.code]).toEqual([0, 0, 0]);
  });

  it('drops the parked messages, keeps the reason, and reopens the group', async () => {
    queue.poisonBodies.add('C1');
    await queue.send('C1', 'C2');
    await queue.drain();

    const drop = await lanekeeper('groups', 'drop', queue.name, 'C', '--reason', 'a mistake');
    await queue.drain();
    const show = await lanekeeper('groups', 'show', queue.name, 'C');
    const release = await lanekeeper('groups', 'release', queue.name, 'C');

    expect([drop.code, release.code]).toEqual([0, 1]);
    expect(drop.stdout).toBe('Sent a request to drop 2 messages of group C.\n');
    expect(queue.processedBodies).not.toContain('C2');
    expect(show.stdout).toMatch(
      /^the group is open, so its messages are processed as they arrive\n/,
    );
    expect(splitLines(show.stdout).filter((line) => line.endsWith('a mistake'))).toHaveLength(2);
    expect(release.stdout).toMatch(/^The group C of .* is not parked/);
  });

  it('shows parked messages before dropped ones, so that the limit never hides them', async () => {
    queue.poisonBodies.add('D1');
    await queue.send('D1', 'D2', 'D3');
    await queue.drain();
    await lanekeeper('groups', 'drop', queue.name, 'D', '--first', '--reason', 'a mistake');
    await queue.drain();

    const show = await lanekeeper('groups', 'show', queue.name, 'D', '--limit', '2', '--json');

    expect(JSON.parse(show.stdout).messages).toMatchObject([
      { state: 'parked' },
      { state: 'parked' },
    ]);
    expect(show.stderr).toContain('showing only 2. Raise --limit');
  });

  it('reports the key of a malformed group, and still lists the others', async () => {
    queue.poisonBodies.add('E1');
    await queue.send('E1');
    await queue.drain();
    const key = { pk: `group#${queue.name}#E`, sk: 'state' };
    const set = { parkedAt: 'yesterday' };
    await queue.backend.store.commit([{ table: 'messages', key, when: [], kind: 'update', set }]);

    const list = await lanekeeper('groups', 'list');
    const release = await lanekeeper('groups', 'release', queue.name, 'E');

    expect(splitLines(list.stdout).slice(1)).toEqual([
      expect.stringContaining(`group-malformed  the row with pk "${key.pk}"`),
      expect.stringMatching(/D1 is bad$/),
    ]);
    expect(release.stderr).toMatch(/^group-malformed: .* parkedAt must be a time/);
    expect([list.code, release.code]).toEqual([0, 1]);
  });

  it('formats a group and its messages as tables with their ages', () => {
    const now = 7_200_000 as Instant;
    const parkedAt = 0 as Instant;
    const group = {
      queue: 'orders.fifo',
      group: 'A',
      messages: 2,
      version: expect.stringMatching(/^0-1-/),
      parkedAt,
      code: 'bad',
      reason: 'A1 is bad',
    };
    const messages: readonly ParkedMessageView[] = [
      { state: 'parked', sequenceNumber: '7', messageId: 'm-1', attempts: 4, parkedAt },
      {
        state: 'dropped',
        sequenceNumber: '6',
        messageId: 'm-0',
        attempts: 1,
        parkedAt,
        dropReason: 'a mistake',
      },
    ];

    expect(formatGroups([group], now)).toEqual([
      'QUEUE        GROUP  MESSAGES  PARKED FOR  CODE  REASON',
      'orders.fifo  A      2         2 h         bad   A1 is bad',
    ]);
    expect(formatGroup(group, messages, now)).toEqual([
      'parked with 2 messages since 1970-01-01T00:00:00.000Z (2 h ago)',
      'bad: A1 is bad',
      '',
      'MESSAGE  SEQUENCE NUMBER  STATE    ATTEMPTS  PARKED AT                           DROP REASON',
      'm-1      7                parked   4         1970-01-01T00:00:00.000Z (2 h ago)',
      'm-0      6                dropped  1         1970-01-01T00:00:00.000Z (2 h ago)  a mistake',
    ]);
    expect(formatGroup(undefined, [], now)).toHaveLength(1);
  });
});
