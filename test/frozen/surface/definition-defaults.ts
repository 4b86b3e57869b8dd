// Collects the defaults of `defineJob` and its siblings, by running definitions that leave the settings out.

import { inspect } from 'node:util';
import {
  type Duration,
  days,
  defineJob,
  deltaProjection,
  hours,
  type JobSettings,
  minutes,
  permanent,
  seconds,
} from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { emptyJob } from './empty.ts';
import { invoice, mailer, orders, postgres } from './shop/definitions.ts';
import { valueFact } from './surface-file.ts';

type Settings = Partial<
  Pick<JobSettings<string, null, null, void, never>, 'group' | 'limit' | 'schedules'>
>;

const nightly = { cron: '0 0 * * *', input: null };

export async function collectDefinitionDefaults(): Promise<string[]> {
  const functionSettings = ['timeout', 'memorySize', 'runOn'] as const;
  const catchesUpForAnHour =
    (await catchesUpAfter(minutes(59))) && !(await catchesUpAfter(minutes(63)));
  return [
    ...functionSettings.flatMap((name) => [
      valueFact('defineJob', name, invoice[name]),
      valueFact('defineQueue', name, orders[name]),
      valueFact('defineConsumer', name, mailer[name]),
    ]),
    valueFact('defineQueue', 'fifo', orders.fifo),
    valueFact('createPostgres', 'interval', postgres.interval),
    valueFact('createPostgres', 'runOn', postgres.runOn),
    ...(await observeFinishedJob()),
    ...(await observeGroupsAndLimits()),
    ...(await observeSchedules()),
    valueFact('defineJob', 'schedules[].catchUp', catchesUpForAnHour ? hours(1) : 'another value'),
    valueFact('deltaProjection', 'onGap', findGapPolicy()),
  ];
}

async function observeFinishedJob(): Promise<string[]> {
  let codeVersion: number | undefined;
  const job = defineJob({
    ...emptyJob,
    name: 'invoice',
    async run(attempt) {
      codeVersion = attempt.codeVersion;
    },
  });
  await using local = await startLocal({ jobs: [job] });
  await local.jobs.submit(job, { key: 'inv-1', input: null });
  await local.clock.advance(days(400));
  return [
    valueFact('defineJob', 'codeVersion', codeVersion),
    valueFact(
      'defineJob',
      'retention',
      (await local.jobs.get(job, 'inv-1')) ? 'forever' : 'limited',
    ),
  ];
}

async function observeGroupsAndLimits(): Promise<string[]> {
  const key = () => 'ada';
  const sharesGroup = await countStarts(1, { group: key }, { group: { key, name: 'job-0' } });
  const sharesLimit = await countStarts(
    1,
    { limit: { concurrency: 1 } },
    { limit: { concurrency: 1, name: 'job-0' } },
  );
  const onlyRate = { limit: { rate: { count: 1_000, per: seconds(1) } } };
  const describeName = (starts: number) => (starts === 1 ? "the job's name" : 'another value');
  return [
    valueFact('defineJob', 'group.name', describeName(sharesGroup)),
    valueFact('defineJob', 'group.onFailure', await findFailurePolicy()),
    valueFact('defineJob', 'limit.name', describeName(sharesLimit)),
    valueFact('defineJob', 'limit.concurrency', await countStarts(105, onlyRate)),
  ];
}

/** Submits slow jobs to the definitions `job-0`, `job-1` and so on, and counts those that run at the same time. */
async function countStarts(count: number, ...definitions: readonly Settings[]): Promise<number> {
  let starts = 0;
  const run = async (): Promise<void> => {
    starts++;
    await local.clock.sleep(seconds(50));
  };
  const jobs = definitions.map((settings, i) =>
    defineJob({ ...emptyJob, ...settings, name: `job-${i}`, run }),
  );
  await using local = await startLocal({ jobs, workers: count, batchSize: 1 });
  for (const job of jobs)
    for (let i = 0; i < count; i++) await local.jobs.submit(job, { key: `key-${i}`, input: null });
  await local.clock.advance(seconds(40));
  return starts;
}

async function findFailurePolicy(): Promise<string> {
  const run = (): Promise<void> => Promise.reject(permanent('declined', 'the card was declined'));
  const job = defineJob({ ...emptyJob, name: 'invoice', group: () => 'ada', run });
  await using local = await startLocal({ jobs: [job] });
  for (const key of ['first', 'second']) await local.jobs.submit(job, { key, input: null });
  await local.clock.advance(minutes(5));
  return (await local.jobs.get(job, 'second'))?.ended ? 'continue' : 'block';
}

/** Runs a job that is scheduled for each midnight, but takes longer than a day. */
async function observeSchedules(): Promise<string[]> {
  const starts: string[] = [];
  const job = defineJob({
    ...emptyJob,
    name: 'report',
    schedules: { nightly },
    async run(attempt) {
      await attempt.step(
        'start',
        async () => void starts.push(new Date(local.clock.now()).toISOString()),
      );
      await attempt.sleep('work', hours(25));
    },
  });
  // In July, London's time differs from UTC.
  await using local = await startLocal({ jobs: [job], now: new Date('2026-07-01T22:30:00Z') });
  await local.clock.advance(hours(30));

  return [
    valueFact(
      'defineJob',
      'schedules[].timeZone',
      starts[0]?.includes('T00:0') ? 'UTC' : 'another value',
    ),
    valueFact('defineJob', 'schedules[].overlap', starts.length === 1 ? 'skip' : 'queue'),
  ];
}

/** Returns whether a run starts that became due at the beginning of an outage. */
async function catchesUpAfter(outage: Duration): Promise<boolean> {
  const job = defineJob({ ...emptyJob, name: 'report', schedules: { nightly } });
  await using local = await startLocal({ jobs: [job], now: new Date('2026-07-01T23:55:00Z') });
  await local.clock.advance(minutes(4));
  local.faults.outage('dynamodb', outage);
  await local.clock.advance(hours(3));
  return local.events(job).length > 0;
}

/** A gap needs a lost event, so we return the policy that gives the same projection as leaving the setting out. */
function findGapPolicy(): string {
  const change = () => ({ kind: 'skip' }) as const;
  const describe = (settings: object): string =>
    inspect(
      deltaProjection({ name: 'total', events: invoice, table: 'customers', change, ...settings }),
      { depth: 8 },
    );
  return ['fill', 'block'].filter((onGap) => describe({ onGap }) === describe({})).join(' or ');
}
