// A debounce row has no grant of its own. Its partition key has the form of a job's, so the grants for jobs cover it.

import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import { debounceRowKey, hashDebounceKey } from '../../../lib/core/stored/debounce-keys.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { days, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { assembleParts } from '../../../lib/local/assemble.ts';
import type { WrapBackend } from '../../../lib/local/compute/sandbox.ts';
import { startEnvironment } from '../../../lib/local/start-local.ts';
import { removeDuplicates } from './iam.ts';
import { planRoles } from './planned-roles.ts';
import { recordRequests } from './port-requests.ts';
import { findRefusedCalls } from './replay.ts';
import type { SimulatedCall } from './simulated-calls.ts';
import { replaySimulatedCalls } from './simulated-stack.ts';

const update = v.object({ id: v.string(), version: v.number(), text: v.string() });
type Update = v.InferOutput<typeof update>;

/** An input of this size is stored in S3. */
const large = 'x'.repeat(20_000);

const scheduleUpdate = (version: number) =>
  ({
    cron: '3 0 1 1 *',
    overlap: 'queue',
    input: { id: 'scheduled', version, text: large },
  }) as const;

const name = 'search-index';
const getId = ({ id }: Update) => id;
const settings = {
  name,
  input: update,
  retention: days(8),
  schedules: { older: scheduleUpdate(1), newer: scheduleUpdate(2) },
  run: async () => {},
};
const index = defineJob({
  ...settings,
  debounce: {
    key: getId,
    version: ({ version }) => version,
    quiet: seconds(30),
    maxWait: minutes(5),
  },
});

const getJobRow = (key: string) => jobRowKey(createJobId(name, key)).pk;

describe.each(['lambda', 'container'] as const)('a debounced job on %s', (runOn) => {
  let recording: Awaited<ReturnType<typeof recordBursts>>;
  const findRefused = (calls: readonly SimulatedCall[]) =>
    findRefusedCalls(replaySimulatedCalls(calls, { runOn, moreJobs: [index] }));

  beforeAll(async () => {
    recording = await recordBursts(runOn);
  });

  it('makes every kind of request that debouncing has', () => {
    const { calls, getDebounceRow, superseded } = recording;
    const worker = `job-${name}`;
    const made = calls.map(
      ({ by, action, resource, keys }) => `${by} ${action} ${keys ?? resource}`,
    );

    for (const call of [
      `caller dynamodb:PutItem ${getJobRow('usual:1')}`,
      `schedules s3:PutObject inputs/${name}-`,
      `schedules dynamodb:PutItem job#${name}-`,
      `relay dynamodb:GetItem ${getDebounceRow('usual')}`,
      `relay dynamodb:UpdateItem ${getDebounceRow('usual')}`,
      `relay dynamodb:UpdateItem ${getDebounceRow('scheduled')}`,
      `timer dynamodb:GetItem ${getDebounceRow('no-relay')}`,
      `timer dynamodb:UpdateItem ${getDebounceRow('no-relay')}`,
      `${worker} dynamodb:GetItem ${getDebounceRow('usual')}`,
      `${worker} dynamodb:UpdateItem ${getDebounceRow('usual')}`,
      // The placeholder passes its turn on, in one transaction.
      `${worker} dynamodb:UpdateItem ${[getJobRow('late:1'), getJobRow('late:2')]}`,
      `cleanup dynamodb:DeleteItem ${getDebounceRow('usual')}`,
    ])
      expect(made).toContainEqual(expect.stringContaining(call));
    expect(superseded).toEqual(
      expect.arrayContaining(['usual:1', 'usual:2', 'no-relay:1', 'late:1']),
    );
    expect(recording.earlyDeletions).toContainEqual(
      expect.stringContaining(`inputs/${createJobId(name, 'usual:2')}/`),
    );
  });

  it('is allowed all of them by the roles that CDK synthesizes', async () => {
    expect(await findRefused(recording.calls)).toEqual([]);
  });

  it('would be refused a debounce row whose key had another form', async () => {
    const row = recording.getDebounceRow('usual');
    const calls = recording.calls.filter(({ keys }) => String(keys) === row);
    const moved = calls.map((call) => ({ ...call, keys: [row.replace('job#', 'debounce#')] }));

    expect(moved).not.toEqual([]);
    expect(await findRefused(moved)).toHaveLength(moved.length);
  });
});

// CDK and Terraform both get their policies from the plan, and test/project/terraform compares the results.
it('a debounced job needs the same permissions as a job with a group', () => {
  const grouped = defineJob({ ...settings, group: getId });

  expect(planRoles({ jobs: [index] })).toEqual(planRoles({ jobs: [grouped] }));
});

/** Submits one burst for each path through the engine, and runs until the cleanup function has deleted the jobs. */
async function recordBursts(runOn: 'lambda' | 'container') {
  const calls: SimulatedCall[] = [];
  const wrapBackend: WrapBackend = (backend, by) =>
    recordRequests(backend, (request) => {
      calls.push({ ...request, by: by === 'outside' ? 'caller' : by });
    });
  // Without `hasClientFaults`, the calls of `local.jobs` would bypass the wrapper.
  const parts = assembleParts({ jobs: [index], runOn }, { wrapBackend, hasClientFaults: true });
  await using local = startEnvironment(parts);
  async function submit(id: string, versions: readonly number[]): Promise<void> {
    for (const version of versions) {
      await local.jobs.submit(index, {
        key: `${id}:${version}`,
        input: { id, version, text: large },
      });
      await local.clock.advance(seconds(1));
    }
  }

  await submit('usual', [2, 3, 1]);
  await local.clock.advance(minutes(10));

  local.faults.outage('stream', minutes(10));
  await submit('no-relay', [2, 1]);
  await local.clock.advance(minutes(15));

  // The first job can't reach a worker within `maxWait`, so it stays as the placeholder.
  local.faults.outage(`job-${name}`, minutes(10));
  await submit('late', [1]);
  await local.clock.advance(minutes(6));
  await submit('late', [2]);
  await local.clock.advance(hours(48));

  const views = await local.jobs.list(index, { status: 'superseded' }).toArray();
  const earlyDeletions = calls.filter(({ action }) => action === 's3:DeleteObject');
  await local.clock.advance(days(8));
  return {
    calls: removeDuplicates(calls) as SimulatedCall[],
    superseded: views.map(({ key }) => key),
    /** The S3 keys that were deleted before any job's retention was over. */
    earlyDeletions: earlyDeletions.map(({ resource }) => resource),
    getDebounceRow: (id: string) => debounceRowKey(name, hashDebounceKey(id, id)).pk,
  };
}
