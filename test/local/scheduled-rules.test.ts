import * as v from 'valibot';
import { expect, it } from 'vitest';
import type { Instrument } from '../../lib/core/ports/backend.ts';
import { days, defineJob } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

it('the local environment invokes no function while a job waits for a year', async () => {
  const renew = defineJob({
    name: 'renew',
    input: v.null(),
    run: async () => {},
  });
  const work: string[] = [];
  const instrument: Instrument = ({ kind }, run) => {
    work.push(kind);
    return run();
  };
  await using local = await startLocal({
    jobs: [renew],
    observe: Object.assign(() => {}, { instrument }),
  });
  await local.jobs.submit(renew, { key: 'now', input: null });
  await local.jobs.submit(renew, { key: 'later', input: null, startAt: new Date('2027-01-01') });
  await local.clock.advance(days(1));
  expect(work.splice(0)).toContain('invocation');

  await local.clock.advance(days(363));
  expect(work).toEqual([]);

  await local.clock.advance(days(2));
  expect(local.events(renew)).toHaveLength(2);
  expect(local.telemetry('engine-late')).toEqual([]);
});
