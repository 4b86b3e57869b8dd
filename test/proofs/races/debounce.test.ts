import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { hours } from '../../../lib/index.ts';
import { debounced, race } from './jobs.ts';
import { toRow } from './racing-store.ts';

const debounceRow = toRow(/ debounce$/);
const claim = (write: StoreWrite) =>
  write.kind === 'update' && Object(write.set).status === 'running';

describe('a debounced job', () => {
  it(
    'finishes its run if a worker claims it just before it is superseded',
    race(debounced, async ({ stage, store, submit }) => {
      await submit('old', { version: 1, first: 'sleep' });
      await stage.settle();
      await stage.runTimer();
      await submit('new', { version: 2 });
      store.before(debounceRow, () => stage.work('old'));

      await stage.relay('new');
      await stage.recover();
      stage.advance(hours(5));
      await stage.recover();

      expect(stage.events).toEqual(['old succeeded', 'new succeeded']);
    }),
  );

  it(
    'does not run if it is superseded just before a worker claims it',
    race(debounced, async ({ stage, store, submit }) => {
      await submit('old', { version: 1 });
      await stage.settle();
      await stage.runTimer();
      await submit('new', { version: 2 });
      store.before(claim, () => stage.relay('new'));

      await stage.work('old');
      await stage.recover();

      expect(stage.started).toEqual(['new']);
    }),
  );

  it(
    'loses to a higher version that is compared at the same time',
    race(debounced, async ({ stage, store, submit }) => {
      await submit('first', { version: 1 });
      await stage.settle();
      await stage.recover();
      await submit('high', { version: 3 });
      await submit('low', { version: 2 });
      store.before(debounceRow, () => stage.relay('high'));

      await stage.relay('low');
      await stage.recover();

      expect(stage.started).toEqual(['first', 'high']);
    }),
  );

  it(
    'loses to a higher version that creates the debounce row at the same time',
    race(debounced, async ({ stage, store, submit }) => {
      await submit('high', { version: 3 });
      await submit('low', { version: 2 });
      store.before(debounceRow, () => stage.relay('high'));

      await stage.relay('low');
      await stage.recover();

      expect(stage.started).toEqual(['high']);
    }),
  );

  it(
    'does not use a turn that it was given if a newer job is ahead of it in its group',
    race(debounced, async ({ stage, submit }) => {
      await submit('placeholder', { version: 1 });
      await stage.settle();
      await stage.runTimer();
      stage.advance(hours(1));
      await submit('high', { version: 3 });
      await submit('low', { version: 2 });
      await stage.relay('low');
      await stage.work('placeholder');
      expect(stage.job('low')?.debounce?.mustRun).toBe(true);

      await stage.recover();

      expect(stage.started).toEqual(['high']);
    }),
  );

  it(
    'cannot be retried after a newer job, even if a slow worker records the start of an older one',
    race(debounced, async ({ stage, store, submit, cancel, retry }) => {
      async function run(key: string, input: Parameters<typeof submit>[1]): Promise<void> {
        await submit(key, input);
        await stage.settle();
        await stage.recover();
      }
      await run('first', { version: 1 });
      await submit('slow', { version: 2 });
      await stage.settle();
      await stage.runTimer();
      store.before(debounceRow, async () => {
        await cancel('slow');
        await run('failed', { version: 3, first: 'fail' });
        await run('newest', { version: 4 });
      });
      await stage.work('slow');

      await retry('failed');
      await stage.settle();

      expect(stage.started).toEqual(['first', 'failed', 'newest']);
    }),
  );
});
