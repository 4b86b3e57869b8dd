import {
  type Backend,
  days,
  defineConsumer,
  defineJob,
  deltaProjection,
  hours,
  permanent,
  seconds,
  snapshotProjection,
} from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { replayEvents } from '../../lib/jobs/outbox/replay.ts';
import { definePlainTable, own } from '../support/tables.ts';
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

    await local.queue(board).redrive();
    await local.runUntilIdle();

    expect(await readRows()).toMatchObject([{ sequence: 3 }, { sum: 1 + 2 + 3 }]);
    expect(local.telemetry('event-stale')).toHaveLength(1);
  });
});

describe('a total with onGap: "block"', () => {
  it('blocks its group at a gap, and continues once "fill" is deployed', async () => {
    const key = { pk: 'total', sk: 'row' };
    const defineBoard = (onGap: 'block' | 'fill') =>
      defineConsumer({
        name: 'board',
        events: pay,
        projections: [
          deltaProjection({
            name: 'total',
            events: pay,
            table: own,
            onGap,
            change({ sequence }) {
              // The first version makes the second event a dead letter.
              if (onGap === 'block' && sequence === 2) throw permanent('refused', 'a bug');
              return { kind: 'add', key, add: { sum: sequence } };
            },
          }),
        ],
      });
    let deployed = defineBoard('block');
    const board = {
      ...deployed,
      '~createHandler': (backend: Backend) => (event, context) =>
        createHandler(deployed, backend)(event, context),
    } satisfies typeof deployed;
    await using local = await startLocal({ jobs: [pay], consumers: [board] });
    await payOnThirdTry(local);

    await local.clock.advance(hours(2));

    expect(await local.tables.get(own, key)).toMatchObject({ sum: 1 });
    expect(local.queue(board).waiting()).toHaveLength(1);
    expect(local.telemetry('message-failed').at(-1)?.failure).toMatchObject({
      code: 'gap-open',
      message: expect.stringContaining("Deploy the projection with onGap: 'fill'"),
    });

    deployed = defineBoard('fill');

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(await local.tables.get(own, key)).toMatchObject({ sum: 1 + 2 + 3 });
  });
});

describe('a replay of events that are 40 days old', () => {
  const [list, totals] = [definePlainTable('list'), definePlainTable('totals')];
  const key = { pk: 'ada', sk: 'row' };
  const lister = defineConsumer({
    name: 'lister',
    events: pay,
    projections: [
      snapshotProjection({
        name: 'list',
        events: pay,
        table: list,
        change: ({ type }) => ({ kind: 'put', key, fields: { type } }),
      }),
    ],
  });
  const counter = defineConsumer({
    name: 'counter',
    events: pay,
    projections: [
      deltaProjection({
        name: 'totals',
        events: pay,
        table: totals,
        change: ({ sequence }) => ({ kind: 'add', key, add: { sum: sequence } }),
      }),
    ],
  });

  it('reaches only the consumers that it is for, and rebuilds their projections', async () => {
    const mails: number[] = [];
    const mailer = defineConsumer({
      name: 'mailer',
      events: pay,
      handle: async ({ sequence }) => void mails.push(sequence),
    });
    await using local = await startLocal({ jobs: [pay], consumers: [mailer, lister, counter] });
    const readState = async () => ({
      mails,
      type: (await local.tables.get(list, key))?.['type'],
      sum: (await local.tables.get(totals, key))?.['sum'],
    });
    async function replayFor(consumer: string) {
      await replayEvents(local.backend, { since: '2026-01-01T00:00Z' }, { for: [consumer] });
      await local.runUntilIdle();
      return readState();
    }
    await payOnThirdTry(local);
    await local.clock.advance(days(40));
    const complete = { mails: [1, 2, 3], type: 'pay.succeeded', sum: 1 + 2 + 3 };
    expect(await readState()).toEqual(complete);
    for (const { name } of [list, totals]) await emptyTable(local.backend, name);

    expect(await replayFor('lister')).toEqual({ ...complete, sum: undefined });
    await emptyTable(local.backend, list.name);
    expect(await replayFor('counter')).toEqual({ ...complete, type: undefined });
    expect(await replayFor('counter')).toEqual({ ...complete, type: undefined });
    // The mailer has forgotten the events, so it was not its inbox that stopped them.
    expect((await replayFor('mailer')).mails).toEqual([1, 2, 3, 1, 2, 3]);
    expect((await replayFor('mailer')).mails).toHaveLength(6);
  });

  async function emptyTable({ store }: Backend, table: string): Promise<void> {
    for await (const { pk, sk } of store.scan(table))
      await store.commit([{ kind: 'delete', table, key: { pk: `${pk}`, sk: `${sk}` }, when: [] }]);
  }
});
