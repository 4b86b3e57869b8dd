import {
  defineConsumer,
  defineJob,
  deltaProjection,
  hours,
  minutes,
  permanent,
  seconds,
  snapshotProjection,
} from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { own } from '../support/tables.ts';
import { request, task } from '../support/tasks.ts';

const pay = defineJob({
  name: 'pay',
  input: task,
  async run({ generation }) {
    // A retry raises the generation too, so the attempts have 1, 3 and 5.
    if (generation < 5) throw permanent('refused', 'the bank said no');
  },
});

/** Lets a job fail twice and then succeed, which makes three events. */
async function payOnThirdTry({ jobs, clock }: LocalEnvironment): Promise<void> {
  await jobs.submit(pay, request('ada', 1));
  for (let retry = 0; retry < 2; retry++) {
    await clock.advance(seconds(5));
    await jobs.retry(pay, 'ada-1');
  }
}

describe('the events of a job', () => {
  it.each(['events', 'stream'] as const)(
    'arrive in order and without gaps after an outage of %s',
    async (service) => {
      await using local = await startLocal({ jobs: [pay] });
      local.faults.outage(service, hours(1));
      await payOnThirdTry(local);

      await local.runUntilIdle();

      const byId = new Map(local.events(pay).map((event) => [event.id, event]));
      expect([...byId.values()]).toMatchObject([
        { sequence: 1, type: 'pay.failed' },
        { sequence: 2, type: 'pay.failed' },
        { sequence: 3, type: 'pay.succeeded' },
      ]);
    },
  );
});

describe('a projection', () => {
  it('ignores an older event, and a total fills the gap before a newer one', async () => {
    const [latest, total] = [
      { pk: 'latest', sk: 'row' },
      { pk: 'total', sk: 'row' },
    ];
    // The second event becomes a dead letter, so the third overtakes it.
    const refuseOnce = new Set(['latest 2', 'total 2']);
    function accept(projection: string, sequence: number): number {
      if (refuseOnce.delete(`${projection} ${sequence}`)) throw permanent('refused', 'not now');
      return sequence;
    }
    const projections = [
      snapshotProjection({
        name: 'latest',
        events: pay,
        table: own,
        change: ({ sequence }) => ({
          kind: 'put',
          key: latest,
          fields: { sequence: accept('latest', sequence) },
        }),
      }),
      deltaProjection({
        name: 'total',
        events: pay,
        table: own,
        change: ({ sequence }) => ({
          kind: 'add',
          key: total,
          add: { sum: accept('total', sequence) },
        }),
      }),
    ];
    const board = defineConsumer({
      name: 'board',
      events: [pay],
      projections,
      poison: 'dead-letter',
    });
    await using local = await startLocal({ jobs: [pay], consumers: [board] });
    await payOnThirdTry(local);
    await local.runUntilIdle();
    const readRows = () => Promise.all([latest, total].map((key) => local.tables.get(own, key)));
    expect(await readRows()).toMatchObject([{ sequence: 3 }, { sum: 1 + 2 + 3 }]);
    expect(local.telemetry('gap-filled')).toMatchObject([{ firstSequence: 2, lastSequence: 2 }]);

    const { body = '', group = '' } = local.queue(board).deadLetters()[0] ?? {};
    await local.queue(board).send(JSON.parse(body), { group });
    await local.runUntilIdle();

    expect(await readRows()).toMatchObject([{ sequence: 3 }, { sum: 1 + 2 + 3 }]);
    expect(local.telemetry('event-stale')).toHaveLength(1);
  });
});

describe('the canary', () => {
  const isLate = ({ latency }: { readonly latency: number }) => latency >= minutes(4);

  it('is late during an outage of the stream, and on time afterwards', async () => {
    await using local = await startLocal({ canary: true });
    await local.clock.advance(minutes(16));
    local.faults.outage('stream', minutes(33));

    await local.clock.advance(minutes(33));
    const duringOutage = local.telemetry('canary').slice(3);
    await local.clock.advance(minutes(11));

    // The timer stands in for the relay, but it sends the command after 3 minutes and the event after 2 more.
    expect(duringOutage.map(({ latency }) => latency)).toEqual(Array(5).fill(minutes(5)));
    expect(duringOutage.every(isLate)).toBe(true);
    expect(local.telemetry('canary').at(-1)).toMatchObject({ hasArrived: true });
    expect(local.telemetry('canary').filter(isLate).length).toBeLessThan(
      local.telemetry('canary').length,
    );
    expect(isLate(local.telemetry('canary').at(-1) ?? { latency: hours(1) })).toBe(false);
  });
});
