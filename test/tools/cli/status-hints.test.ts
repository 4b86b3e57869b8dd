import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { days, defineJob, hours, minutes } from '../../../lib/index.ts';
import { reconcileStoredJob } from '../../aws/support/job-message-record.ts';
import { awkwardKey, startOperator } from './on-call.ts';

describe('status', () => {
  it('offers the doctor for late events only if their topic does not exist', async () => {
    const ship = defineJob({ name: 'ship', input: z.null(), group: () => 'ada', async run() {} });
    const { local, settle, paste } = startOperator({ jobs: [ship] });
    local.faults.outage('events', hours(1));
    for (const key of ['a', 'b']) await local.jobs.submit(ship, { key, input: null });
    await settle();
    async function runAfter(reason: string, command: string) {
      await reconcileStoredJob(local.backend, createJobId('ship', 'a'), { kind: 'outage', reason });
      return paste(`lanekeeper ${command}`);
    }
    const notFound = 'NotFoundException: Topic does not exist';

    const withoutKey = await runAfter('KMSNotFoundException: The key does not exist', 'status');
    const withoutTopic = await runAfter(notFound, 'status');
    const group = await runAfter(notFound, 'groups show ship ada');

    expect(withoutKey.commands).toEqual(['lanekeeper outbox list --stack shop']);
    expect(withoutTopic.commands).toEqual(['lanekeeper doctor --stack shop']);
    for (const { stdout } of [withoutTopic, group]) {
      const text = stdout.replaceAll(/\s+/g, ' ');
      expect(text).toMatch(/doctor --stack shop" before you create the topic.* no subscriptions/);
      expect(text).not.toMatch(/no event is lost|outbox retry/);
    }
  });

  it('leads from a name to the first job that holds up its group for a notification', async () => {
    const group = { name: 'customer', key: (id: string) => id };
    const settings = { input: z.string(), group };
    const remind = defineJob({
      ...settings,
      name: 'remind',
      run: (job) => job.sleep('pause', days(1)),
    });
    const sign = defineJob({
      ...settings,
      name: 'sign',
      notifications: { approval: z.null() },
      run: async (job) => void (await job.waitFor('approval', { timeout: days(3) })),
    });
    const { local, paste } = startOperator({ jobs: [remind, sign] });
    async function holdUp(input: string, first: typeof remind | typeof sign, key: string) {
      await local.jobs.submit(first, { key, input });
      await local.jobs.submit(remind, { key: `after-${input}`, input });
      await local.clock.advance(minutes(1));
      return (await paste('lanekeeper status remind')).commands;
    }

    expect(await holdUp('ada', remind, 'asleep')).toEqual([]);
    await holdUp('bob', sign, awkwardKey);
    const commands = await holdUp('eve', sign, 'later');

    expect(commands).toEqual([expect.stringContaining('jobs show sign')]);
    const { stdout } = await paste(commands[0] ?? '');
    expect(stdout).toContain(awkwardKey);
    expect(stdout).toContain('"jobs notify"');
  });
});
