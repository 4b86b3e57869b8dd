import { seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { getCallerPrefix } from '../../../../functions/export/api.ts';
import { exportJob } from '../../../../functions/export/job.ts';
import { requests } from '../../../../functions/export/queue.ts';
import config from '../../../../lanekeeper.config.ts';
import { createApiEvent, sendRequest } from './requests.ts';

const input = { dataset: 'cars.json', columns: ['Name'] };
const callerKey = `${getCallerPrefix(createApiEvent({}))}a`;

describe("the sample's queue", () => {
  it("exports a group's requests in order and once each, even if the first worker crashes", async () => {
    await using local = await startLocal(config);
    local.faults.crash({ at: 'complete', when: 'before' });

    for (const key of ['a', 'b', 'a'])
      await local.queue(requests).send({ key, input }, { group: 'ada' });
    await local.runUntilIdle();

    expect(local.telemetry('job-crashed')).toHaveLength(1);
    expect(local.events(exportJob).map(({ job }) => job.key)).toEqual(['queue:a', 'queue:b']);
    expect(local.row('catalogue', { pk: 'group#queue:ada', sk: 'total' })).toMatchObject({
      exports: 2,
    });
  });

  it('dead-letters a key that returns with another input, and goes on with its group', async () => {
    await using local = await startLocal(config);
    const queue = local.queue(requests);

    await queue.send({ key: 'a', input }, { group: 'ada' });
    await queue.send({ key: 'a', input: { dataset: 'movies.json' } }, { group: 'ada' });
    await queue.send({ key: 'b', input }, { group: 'ada' });
    await local.runUntilIdle();

    expect(queue.deadLetters()).toMatchObject([{ code: 'job-key-conflict' }]);
    expect(local.events(exportJob).map(({ job }) => job.key)).toEqual(['queue:a', 'queue:b']);
  });

  it.each([
    ['take the key', { key: callerKey, group: 'ada' }],
    ['block the group', { key: 'b', group: callerKey }],
  ])("doesn't let a sender %s of a caller of the API", async (_, { key, group }) => {
    await using local = await startLocal(config);
    local.faults.freeze({ at: 'complete', when: 'before' });
    await local.queue(requests).send({ key, input }, { group });
    await local.clock.advance(seconds(1));

    const { status } = await sendRequest({ method: 'POST', body: { key: 'a', input } });
    await local.clock.advance(seconds(1));

    expect(status).toBe(202);
    expect((await sendRequest({ path: '/exports/a' })).body.status).toBe('succeeded');
  });
});
