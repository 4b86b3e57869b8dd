import { describe, expect, it } from 'vitest';
import { days } from '../../../lib/index.ts';
import { grouped, groupedAndLimited, plain, race } from './jobs.ts';
import { toRow } from './racing-store.ts';

const jobRow = toRow(/^job#/);

describe('the events of a group', () => {
  it(
    'keep their order if the first one is slow',
    race(grouped, async ({ stage, submit, cancel }) => {
      await submit('a');
      await submit('b');
      await cancel('a');
      stage.beforeNextEvent(() => stage.work());

      await stage.relay('a');
      await stage.settle();

      expect(stage.events).toEqual(['a cancelled', 'b succeeded']);
    }),
  );

  it(
    'keep their order if a worker can’t send its own',
    race(grouped, async ({ stage, submit }) => {
      await submit('a');
      await submit('b');
      stage.isEventTargetDown = true;
      await stage.work('a');

      stage.isEventTargetDown = false;
      await stage.work();
      await stage.settle();

      expect(stage.events).toEqual(['a succeeded', 'b succeeded']);
    }),
  );

  it(
    'hold up its jobs until their target is back',
    race(grouped, async ({ stage, submit }) => {
      stage.isEventTargetDown = true;
      await submit('a');
      await submit('b');
      await stage.settle();
      expect(stage.started).toEqual(['a']);

      stage.isEventTargetDown = false;
      await stage.recover();

      expect(stage.events).toEqual(['a succeeded', 'b succeeded']);
    }),
  );

  it(
    'don’t hold up its limit while their target is down',
    race(groupedAndLimited, async ({ stage, submit }) => {
      stage.isEventTargetDown = true;
      await submit('a');
      await submit('b', { group: 'another' });

      await stage.settle();

      expect(stage.started).toEqual(['a', 'b']);
    }),
  );
});

describe('the events of a job', () => {
  it(
    'are published after an outage of their target',
    race(plain, async ({ stage, submit }) => {
      stage.isEventTargetDown = true;
      await submit('a');
      await stage.settle();

      stage.isEventTargetDown = false;
      await stage.recover();

      expect(stage.events).toEqual(['a succeeded']);
    }),
  );

  it(
    'are all published, oldest first, if it has ended twice meanwhile',
    race(plain, async ({ stage, submit, retry }) => {
      await submit('a', { first: 'fail' });
      await stage.work();
      await retry('a');
      await stage.work();

      await stage.settle();

      expect(stage.events).toEqual(['a failed', 'a succeeded']);
    }),
  );

  it(
    'are published if the write that marks an earlier job with its key as reconciled arrives late',
    race(plain, async ({ stage, store, submit }) => {
      await submit('a');
      await stage.work();
      store.before(jobRow, async () => {
        await stage.relay('a');
        stage.advance(days(38));
        await submit('a');
        await stage.work();
      });

      await stage.relay('a');
      await stage.settle();

      expect(stage.events).toEqual(['a succeeded', 'a succeeded']);
    }),
  );
});

describe('a failed job that is retried', () => {
  it(
    'runs although its messages are lost',
    race(plain, async ({ stage, submit, retry }) => {
      await submit('a', { first: 'fail' });
      await stage.settle();
      await retry('a');
      stage.loseMessages();

      await stage.recover();

      expect(stage.status('a')).toBe('succeeded');
    }),
  );

  it(
    'runs although the write that marks its failure as reconciled arrives late',
    race(plain, async ({ stage, store, submit, retry }) => {
      await submit('a', { first: 'fail' });
      await stage.work();
      store.before(jobRow, () => retry('a'));
      await stage.relay('a');
      stage.loseMessages();

      await stage.recover();

      expect(stage.status('a')).toBe('succeeded');
    }),
  );

  it(
    'is not deleted when the retention of its failure is over',
    race(plain, async ({ stage, submit, retry }) => {
      await submit('a', { first: 'fail' });
      await stage.settle();
      stage.advance(days(29));
      await retry('a');

      stage.advance(days(9));
      await stage.settle();

      expect(stage.status('a')).toBe('succeeded');
    }),
  );
});
