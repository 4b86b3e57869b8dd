import { describe, expect, it } from 'vitest';
import { permanent } from '../../../lib/core/failures/failure.ts';
import { formatCommand } from '../../../lib/tools/operations/action.ts';
import { readOverview } from '../../../lib/tools/operations/overview.ts';
import { findQueue } from '../../../lib/tools/operations/queues/find-queue.ts';
import {
  applyPauseAction,
  previewPauseAction,
} from '../../../lib/tools/operations/queues/pause.ts';
import { readQueues } from '../../../lib/tools/operations/queues/queues.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { listTitles, startShop } from './queue-shop.ts';

describe('the overview of queues', () => {
  it('reports dead letters, without their failures or bodies', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'B1', 'C1');

    const overview = await readOverview(shop.source);

    expect(listTitles(overview.alerts)).toEqual(['The queue mails has 2 dead letters']);
    expect(JSON.stringify([overview, await readQueues(shop.source)])).not.toMatch(/secret|B1/);
  });

  it('says what it could not read, and does not count that queue as healthy', async () => {
    await using shop = startShop();
    const { queues } = shop.source;
    const describe = async (queue: string) => {
      if (queue.includes('mails-dead')) throw permanent('access-denied', 'allow sqs:Get…');
      return queues.describe(queue);
    };

    const overview = await readOverview({ ...shop.source, queues: { ...queues, describe } });

    expect(listTitles(overview.alerts)).toEqual(['Could not read the dead letters of mails']);
    expect(overview.alerts[0]?.detail).toEqual(['access-denied: allow sqs:Get…']);
    expect(overview.queues[1]?.deadLetters.kind).toBe('failed');
  });
});

describe('the name of a queue', () => {
  it.each(['report', 'job-report', 'job-report.fifo'])('can be %s', async (name) => {
    await using shop = startShop();

    expect(await findQueue(shop.source, name)).toMatchObject({ name: 'report', kind: 'job' });
  });

  it('gets an error with the known names if it is wrong', async () => {
    await using shop = startShop();

    await expect(findQueue(shop.source, 'mail')).rejects.toThrow('one of report, webhooks, mails');
  });
});

describe('the command of an action', () => {
  it('works if an argument and an option begin with a dash', async () => {
    await using shop = startShop();

    const command = formatCommand(shop.source, 'jobs cancel', ['payout', '-100'], { reason: '-1' });

    expect(command).toBe('lanekeeper jobs cancel --reason=-1 --stack shop -- payout -100');
  });

  it('has no argument that zsh expands', async () => {
    await using shop = startShop();

    expect(formatCommand(shop.source, 'jobs cancel', ['payout', '=ls'])).toContain("'=ls'");
  });
});

describe('a paused queue', () => {
  it('keeps its messages until it is resumed, and needs attention meanwhile', async () => {
    await using shop = startShop();
    const pause = { kind: 'pause', queue: 'mails' } as const;
    await applyPauseAction(shop.source, pause);
    await shop.send('mails', 'A1');

    expect(shop.runs).toEqual([]);
    expect(listTitles((await readOverview(shop.source)).alerts)).toEqual([
      'The queue mails is paused',
    ]);
    expect(await applyPauseAction(shop.source, pause)).toMatchObject({ kind: 'unchanged' });

    const resume = { ...pause, kind: 'resume' } as const;
    const { effects } = await previewPauseAction(shop.source, resume);
    await applyPauseAction(shop.source, resume);
    await shop.work();

    expect(effects.map(formatText).join()).toContain('about 1 waiting message');
    expect(shop.runs).toEqual(['A1']);
  });
});
