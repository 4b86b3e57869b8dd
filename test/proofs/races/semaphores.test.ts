import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { days, hours } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { updateJob } from '../../../lib/jobs/engine/engine.ts';
import { buildTransition } from '../../../lib/jobs/engine/job-writes.ts';
import { grouped, groupedAndLimited, limited, race, rated } from './jobs.ts';
import { creating, toRow } from './racing-store.ts';

const slot = toRow(/ slot#/);
const waiter = toRow(/ waiting#/);
const completion = (write: StoreWrite) =>
  write.kind === 'update' && Object(write.set).status === 'succeeded';

describe('the order of a group', () => {
  it(
    'holds if a caller’s clock is behind',
    race(grouped, async ({ stage, submit }) => {
      await submit('holder');
      await submit('a');
      await stage.client(hours(1)).submit(grouped, { key: 'b', input: {} });

      await stage.settle();

      expect(stage.started).toEqual(['holder', 'a', 'b']);
    }),
  );

  it(
    'holds if a slow query finds only the later of two new jobs',
    race(grouped, async ({ stage, store, submit, submitTogether, cancel }) => {
      await submitTogether('x', 'holder');
      await cancel('x');
      await stage.relay('holder');
      await cancel('holder');
      store.duringNextQuery(async () => {
        await submit('a');
        await submit('b');
      });

      await stage.relay('holder');
      await stage.settle();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );

  it(
    'holds if only the second job of a transaction is visible',
    race(grouped, async ({ stage, store, submitTogether }) => {
      store.hide(creating('a'));
      await submitTogether('a', 'b');
      await stage.settle();

      store.reveal();
      await stage.settle();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );

  it(
    'holds if a job is submitted again before its waiter row is visible',
    race(grouped, async ({ stage, store, submit, submitTogether }) => {
      const submitInOrder = () => submit('a').then(() => submit('c'));
      store.hide(waiter);
      await submitTogether('a', 'b');
      // The caller is told to try again.
      await submitInOrder().catch(() => undefined);

      store.reveal();
      await submitInOrder();
      await stage.settle();

      expect(stage.started).toEqual(['a', 'b', 'c']);
    }),
  );

  it(
    'holds if a list is submitted again before the waiter row of its last job is visible',
    race(grouped, async ({ stage, store, submit, submitTogether }) => {
      const submitInOrder = () => submitTogether('a', 'b').then(() => submit('c'));
      store.hide((write) => waiter(write) && creating('b')(write));
      await submitTogether('a', 'b');
      await submitInOrder().catch(() => undefined);
      await stage.settle();

      store.reveal();
      await submitInOrder();
      await stage.recover();

      expect(stage.started).toEqual(['a', 'b', 'c']);
    }),
  );

  it(
    'holds if a new job finds the group lock free while others wait',
    race(grouped, async ({ stage, submit, submitTogether }) => {
      await submitTogether('a', 'b');
      await submit('c');

      await stage.settle();

      expect(stage.started).toEqual(['a', 'b', 'c']);
    }),
  );

  it(
    'holds if the stall check finds a waiter row before its job is visible',
    race(grouped, async ({ stage, store, submit }) => {
      await submit('holder');
      await submit('a');
      await stage.relay('a');
      store.hide(toRow(/^job#/));
      await submit('b');
      await stage.runStallCheck();

      store.reveal();
      await submit('c');
      await stage.settle();

      expect(stage.started).toEqual(['holder', 'a', 'b', 'c']);
    }),
  );
});

describe('a slot', () => {
  it(
    'goes to one of two callers who both find it free',
    race(limited, async ({ stage, store, submit }) => {
      store.before(slot, () => submit('b'));

      await submit('a');

      expect([stage.status('a'), stage.status('b')]).toEqual(['waiting', 'queued']);
    }),
  );

  it(
    'is passed on once if two processes choose different jobs',
    race(limited, async ({ stage, store, submit, cancel }) => {
      await submit('holder');
      await submit('a');
      await cancel('holder');
      store.before(slot, async () => {
        await stage.client(hours(1)).submit(limited, { key: 'b', input: {} });
        await stage.relay('holder');
      });

      await stage.relay('holder');

      expect([stage.status('a'), stage.status('b')]).toEqual(['waiting', 'queued']);
    }),
  );

  it(
    'does not go to a job that was cancelled after the waiting list was read',
    race(grouped, async ({ stage, store, submit, cancel }) => {
      for (const key of ['holder', 'a', 'b']) await submit(key);
      await cancel('holder');
      store.before(slot, () => cancel('a'));

      await stage.relay('holder');
      await stage.settle();

      expect(stage.started).toEqual(['b']);
    }),
  );

  it(
    'does not go to a cancelled job whose waiter row somebody has put back',
    race(grouped, async ({ stage, store, submit, cancel }) => {
      await submit('holder');
      await submit('a');
      const { pk, sk, job } = stage.rows('group#').find((row) => 'job' in row) ?? {};
      await cancel('a');
      const key = { pk: String(pk), sk: String(sk) };
      const fields = { job: { ...Object(job), version: stage.job('a')?.version } };
      await store.commit([{ table: tables.jobs, key, when: [], kind: 'put', fields }]);

      await stage.settle();

      expect(stage.started).toEqual(['holder']);
    }),
  );

  it(
    'stays with its new holder if the release of the old one arrives late',
    race(grouped, async ({ stage, store, submit, cancel }) => {
      await submit('holder');
      await cancel('holder');
      store.before(slot, async () => {
        await stage.relay('holder');
        await submit('a');
      });

      await stage.relay('holder');
      await submit('b');

      expect([stage.status('a'), stage.status('b')]).toEqual(['queued', 'waiting']);
    }),
  );

  it(
    'is freed if its holder ends before the slot is visible',
    race(grouped, async ({ stage, store, submit }) => {
      store.hide(slot);
      await submit('a');
      await stage.settle();

      store.reveal();
      await submit('b');
      await stage.recover();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );

  it(
    'is not taken by a job that waits for its group lock',
    race(groupedAndLimited, async ({ stage, submit }) => {
      await submit('sleeper', { first: 'sleep' });
      await stage.settle();
      await submit('behind');
      await stage.settle();

      await submit('other', { group: 'another' });
      await stage.settle();

      expect(stage.started).toEqual(['sleeper', 'other']);
    }),
  );

  for (const first of ['sleep', 'retry'] as const)
    it(
      `is given up for a ${first}`,
      race(limited, async ({ stage, submit }) => {
        await submit('a', { first });
        await submit('b');

        await stage.settle();

        expect([stage.status('a'), stage.status('b')]).toEqual(['waiting', 'succeeded']);
      }),
    );
});

describe('a slot under a slow rate', () => {
  it(
    'goes to one of two callers who both find the limit idle',
    race(rated, async ({ stage, store, submit }) => {
      store.before(slot, () => submit('b'));

      await submit('a');

      expect([stage.job('a')?.reason, stage.status('b')]).toEqual(['limit', 'queued']);
    }),
  );

  it(
    'goes to the next job when the one before it starts',
    race(rated, async ({ stage, store, submit }) => {
      await submit('a');
      await submit('b');
      await stage.relay('b');
      const statuses = [stage.status('b')];
      store.before(completion, async () => {
        await setImmediate();
        statuses.push(stage.status('b'));
      });

      await stage.work('a');

      expect(statuses).toEqual(['waiting', 'queued']);
    }),
  );

  it(
    'goes to the next job if the one before it is overdue',
    race(rated, async ({ stage, submit }) => {
      await submit('a');
      await submit('b');
      await stage.relay('b');
      stage.loseMessages();

      await stage.runTimer();

      expect(stage.status('b')).toBe('queued');
    }),
  );
});

describe('a waiting job', () => {
  it(
    'starts if it joins an idle group',
    race(grouped, async ({ stage, submitTogether }) => {
      await submitTogether('a', 'b');

      await stage.settle();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );

  it(
    'starts if it joins while the holder leaves',
    race(grouped, async ({ stage, store, submit }) => {
      await submit('holder');
      store.before(slot, async () => {
        await submit('a');
        await stage.relay('a');
      });

      await stage.work();

      expect(stage.started).toEqual(['holder', 'a']);
    }),
  );

  it(
    'starts if the relay sees it before its waiter row',
    race(grouped, async ({ stage, store, submitTogether }) => {
      store.hide(waiter);
      await submitTogether('a', 'b');
      await stage.settle();

      store.reveal();
      await stage.recover();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );

  it(
    'starts after the counter of its group has expired',
    race(grouped, async ({ stage, submit }) => {
      await submit('holder');
      await submit('a');
      stage.advance(days(8));
      expect(stage.rows('group#').map(({ sk }) => sk)).not.toContain('counter');

      await stage.settle();

      expect(stage.started).toEqual(['holder', 'a']);
    }),
  );

  it(
    'starts after a change that leaves it in its place',
    race(grouped, async ({ stage, submit }) => {
      await submit('holder');
      await submit('a');
      await updateJob(createEngine(stage.backend()), createJobId('grouped', 'a'), (job, now) => ({
        result: undefined,
        ...(job && { transition: buildTransition(job, { set: {} }, now) }),
      }));

      await stage.settle();

      expect(stage.started).toEqual(['holder', 'a']);
    }),
  );

  it(
    'starts after the stall check if somebody has deleted the holder',
    race(grouped, async ({ stage, store, submit }) => {
      await submit('holder');
      await submit('a');
      const key = jobRowKey(createJobId('grouped', 'holder'));
      await store.commit([{ table: tables.jobs, key, when: [], kind: 'delete' }]);
      await stage.settle();
      expect(stage.started).toEqual([]);

      await stage.runStallCheck();
      await stage.settle();

      expect(stage.started).toEqual(['a']);
    }),
  );
});
