import { describe, expect, it } from 'vitest';
import { permanent } from '../../lib/core/failure.ts';
import { days } from '../../lib/core/time.ts';
import { applyQueueAction, previewQueueAction } from '../../lib/operations/queues/actions.ts';
import { findQueue } from '../../lib/operations/queues/find-queue.ts';
import { readParkedGroupData } from '../../lib/operations/queues/parked-groups.ts';
import { checkQueues, readQueue, readQueues } from '../../lib/operations/queues/queues.ts';
import type { GroupAction } from '../../lib/operations/queues/views.ts';
import type { Source } from '../../lib/operations/source.ts';
import { formatText } from '../../lib/operations/text.ts';
import { listTitles, startShop } from './queue-shop.ts';

describe('the check of queues', () => {
  it('reports parked groups and dead letters, without their failures or bodies', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1');
    await shop.fail('mails', 'B1', 'C1');

    const findings = await checkQueues(shop.source);

    expect(listTitles(findings)).toEqual([
      'The queue webhooks has 1 parked group',
      'The queue mails has about 2 dead letters',
    ]);
    expect(findings.checks).toMatchObject([{ name: 'Other queues' }]);
    expect(JSON.stringify([findings, await readQueues(shop.source)])).not.toMatch(/secret|A1|B1/);
    expect(await readParkedGroupData(shop.source, { queue: 'webhooks', group: 'A' })).toMatchObject(
      {
        parked: { reason: 'secret A1 is bad' },
        messages: { value: [{ body: '"A1"' }] },
      },
    );
  });

  it('says what it could not read, and does not count that queue as healthy', async () => {
    await using shop = startShop();
    const { queues } = shop.source;
    const describe = async (queue: string) => {
      if (queue.includes('mails-dead')) throw permanent('access-denied', 'allow sqs:Get…');
      return queues.describe(queue);
    };

    const findings = await checkQueues({ ...shop.source, queues: { ...queues, describe } });

    expect(listTitles(findings)).toEqual(['Could not read the dead letters of mails']);
    expect(findings.alerts[0]?.detail).toEqual(['access-denied: allow sqs:Get…']);
    expect(findings.checks[0]?.detail).toMatch(/^2 without/);
  });

  it('says "more than" if it has not read all parked groups', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', ...'ABCDEF');

    expect(listTitles(await checkQueues(shop.source))).toEqual([
      'The queue webhooks has more than 5 parked groups',
    ]);
  });
});

describe('the name of a queue', () => {
  it.each(['report', 'commands-report', 'commands-report.fifo'])('can be %s', async (name) => {
    await using shop = startShop();

    expect(await findQueue(shop.source, name)).toMatchObject({ name: 'report', kind: 'job' });
  });

  it('gets an error with the known names if it is wrong', async () => {
    await using shop = startShop();

    await expect(findQueue(shop.source, 'mail')).rejects.toThrow('one of webhooks, mails, report');
  });
});

async function seeGroup(source: Source, action: Partial<GroupAction> = {}): Promise<GroupAction> {
  const { parked } = await readQueue(source, 'webhooks');
  const version = parked.kind === 'read' ? parked.value[0]?.version : undefined;
  return { kind: 'release', queue: 'webhooks', group: 'A', messages: 'all', version, ...action };
}

describe('a parked group', () => {
  it('stays in the list while it is parked, however long, and leaves it when it is released', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1');
    shop.parts.store.deleteExpired((shop.local.clock.now() + days(400)) / 1_000);
    shop.bad.clear();
    const action = await seeGroup(shop.source);
    expect(action.version).toBeDefined();

    await applyQueueAction(shop.source, action);
    await shop.work();

    expect(shop.parts.store.all('messages')).not.toContainEqual(
      expect.objectContaining({ sk: 'A' }),
    );
    expect(listTitles(await checkQueues(shop.source))).toEqual([]);
  });

  it('runs its failing message once for a double click, and not for a stale page', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1');
    const action = await seeGroup(shop.source);

    await applyQueueAction(shop.source, action);
    await applyQueueAction(shop.source, action);
    await shop.work();
    const late = await applyQueueAction(shop.source, action);
    await shop.work();

    expect(late.kind).toBe('stale');
    expect(shop.runs).toEqual(['A1', 'A1']);
  });

  it('does not lose its second message to a repeated "drop the first"', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1', 'A2');
    const action = await seeGroup(shop.source, {
      kind: 'drop',
      messages: 'first',
      reason: 'a test',
    });

    expect(await previewQueueAction(shop.source, action)).toMatchObject({
      title: 'Drop the first of 2 messages of group A?',
      confirmation: 'shop',
      command: "lanekeeper groups drop webhooks A --first --reason 'a test' --stack shop",
    });
    for (let click = 0; click < 2; click++) {
      await applyQueueAction(shop.source, action);
      await shop.work();
    }

    expect((await readQueue(shop.source, 'webhooks')).parked).toMatchObject({
      value: [{ messages: 1 }],
    });
  });

  it('does not lose another first message than the one that the page showed during a release', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1', 'A2');
    shop.bad.delete('A1');
    const drop = { kind: 'drop', messages: 'first', reason: 'a test' } as const;
    const seen: GroupAction[] = [];
    shop.hooks.onRun = async () => void seen.push(await seeGroup(shop.source, drop));
    await applyQueueAction(shop.source, await seeGroup(shop.source));
    await shop.work();

    const outcomes = [];
    for (const action of seen) outcomes.push((await applyQueueAction(shop.source, action)).kind);

    // The page showed A1 first, and then A2.
    expect(outcomes).toEqual(['stale', 'done']);
  });

  it('has a command that works if its id and the reason begin with a dash', async () => {
    await using shop = startShop();
    const fields = { kind: 'drop', group: '-100123', reason: '-1' } as const;

    const { command } = await previewQueueAction(shop.source, await seeGroup(shop.source, fields));

    expect(command).toBe('lanekeeper groups drop --reason=-1 --stack shop -- webhooks -100123');
  });

  it('has a command in which zsh does not expand its id', async () => {
    await using shop = startShop();
    const action = await seeGroup(shop.source, { group: '=ls' });

    expect((await previewQueueAction(shop.source, action)).command).toContain("'=ls'");
  });

  it('is not dropped without a reason', async () => {
    await using shop = startShop();
    await shop.fail('webhooks', 'A1');

    await expect(
      applyQueueAction(shop.source, await seeGroup(shop.source, { kind: 'drop' })),
    ).rejects.toMatchObject({ code: 'reason-missing' });
  });
});

describe('a paused queue', () => {
  it('keeps its messages until it is resumed, and needs attention meanwhile', async () => {
    await using shop = startShop();
    const pause = { kind: 'pause', queue: 'mails' } as const;
    await applyQueueAction(shop.source, pause);
    await shop.send('mails', 'A1');

    expect(shop.runs).toEqual([]);
    expect(listTitles(await checkQueues(shop.source))).toEqual(['The queue mails is paused']);
    expect(await applyQueueAction(shop.source, pause)).toMatchObject({ kind: 'unchanged' });

    const resume = { ...pause, kind: 'resume' } as const;
    const { effects } = await previewQueueAction(shop.source, resume);
    await applyQueueAction(shop.source, resume);
    await shop.work();

    expect(effects.map(formatText).join()).toContain('about 1 waiting message');
    expect(shop.runs).toEqual(['A1']);
  });
});
