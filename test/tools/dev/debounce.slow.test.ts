import * as v from 'valibot';
import { expect, it } from 'vitest';
import { createJobs, declareJob, minutes } from '../../../lib/index.ts';
import { VirtualClock } from '../../../lib/local/time/virtual-clock.ts';
import type { DevEvent } from '../../../lib/tools/dev/events.ts';
import { formatJobCounts } from '../../../lib/tools/dev/job-counts.ts';
import { Terminal } from '../../../lib/tools/dev/terminal.ts';
import { testTime } from '../../support/job-rows.ts';
import { post } from '../console/browser/open-console.ts';
import { startProject, waitUntil } from './project.ts';

// The quiet time is longer than the test, which ends it with a retry. So a slow machine can't split the burst.
const wait = minutes(10);

/** The test submits with this declaration. The code that runs is in `config`. */
const index = declareJob({
  name: 'index',
  input: v.number(),
  debounce: { key: () => 'p7', version: (version) => version, quiet: wait, maxWait: wait },
});

const config = `
  import * as v from 'valibot';
  const index = defineJob({
    name: 'index',
    input: v.number(),
    debounce: { key: () => 'p7', version: (version) => version, quiet: ${wait}, maxWait: ${wait} },
    run: async (job) => log(job.key),
  });
  export default defineConfig({ jobs: [index] });`;

it('a dev server runs the newest job of a burst, and prints that job among a few superseded ones', {
  timeout: 120_000,
}, async () => {
  await using project = await startProject(config);
  const jobs = createJobs(project.backend);
  const countOutcomes = () => project.getEvents('outcome').length;

  const versions = Array.from({ length: 39 }, (_, i) => ((i * 7) % 39) + 1);
  await jobs.submitMany(
    index,
    versions.map((version) => ({ key: `p7:${version}`, input: version })),
  );
  // The console's server asks a worker process to work out the job's debounce key and version.
  const submission = { name: 'index', key: 'p7:40', input: '40' };
  const response = await post(project.url, 'actions/job/submit', submission);
  await waitUntil(() => countOutcomes() === 39);
  const counts = await formatJobCounts(project.backend.store, ['index']);
  await jobs.retry(index, 'p7:40');
  await waitUntil(() => countOutcomes() === 40);

  expect(JSON.stringify(await response.json())).toContain('It is debounced');
  expect(counts).toBe('no job is running');
  expect(project.readLog()).toEqual(['p7:40']);
  expect(print(project.getEvents('outcome'))).toMatch(
    /^(.* p7:\d+ was superseded by p7:\d+\n){5}.* p7:40 succeeded in .*\n.* 34 superseded\n$/,
  );
});

/** Returns what the terminal prints for these events, including its last summary. */
function print(events: readonly DevEvent[]): string {
  let output = '';
  const terminal = new Terminal({
    program: 'lanekeeper',
    clock: new VirtualClock(testTime(0)),
    cwd: '/shop',
    hasColor: false,
    getColumns: () => 80,
    write(_, text) {
      output += text;
    },
  });
  for (const event of events) terminal.show(event);
  terminal[Symbol.dispose]();
  return output;
}
