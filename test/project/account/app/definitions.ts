// The jobs and queues of the throwaway stack. They do what their input says, and record it in the table `log`.

import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { onAws } from '../../../../lib/aws/index.ts';
import {
  type Duration,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  hours,
  httpFailure,
  minutes,
  permanent,
  seconds,
  transient,
} from '../../../../lib/index.ts';
import { mebibytes, multipartSize } from '../../../aws/support/fixtures.ts';

export const log = defineTable({
  name: 'log',
  item: v.object({ id: v.string(), entries: v.optional(v.array(v.string())) }),
  partitionKey: 'id',
});

const recordInLog = (id: string, entry: string) =>
  ({ update: log, key: { id }, append: { entries: [entry] as string[] } }) as const;

const acts = [
  'nothing',
  'fail',
  'crash',
  'overrun',
  'hang',
  'nap',
  'sleep',
  'wait',
  'upload',
  'note',
] as const;
export type Act = (typeof acts)[number];

/** A nap is too long to keep its worker, and a sleep too long for a wake-up message alone. */
const sleeps = { nap: seconds(12), sleep: seconds(70) };

const files: Partial<Record<Act, () => string | ReturnType<typeof mebibytes>>> = {
  upload: () => mebibytes(multipartSize),
  note: () => 'a note',
};

/** The bundler replaces this, so an update of the stack changes the code. */
const release = process.env['RELEASE'] ?? '';

function defineTask<const Name extends string>(name: Name, timeout: Duration) {
  return defineJob({
    name,
    input: v.object({ group: v.string(), act: v.picklist(acts), padding: v.optional(v.string()) }),
    group: ({ group }) => group,
    notifications: { go: v.null() },
    timeout,
    uses: [log],
    async run(job) {
      const { group, act } = job.input;
      if (job.generation === 1) await misbehave(act, group, timeout);
      if (act === 'nap' || act === 'sleep') await job.sleep(act, sleeps[act]);
      const firstRelease = await job.step('release', () => release);
      if (act === 'wait') await job.waitFor('go', { timeout: hours(1) });
      const output = { at: Date.now(), firstRelease, release };
      const writes = [recordInLog(group, job.key)] as const;
      const body = files[act]?.();
      if (body === undefined) return job.complete({ output, writes });
      const file = await job.writeFile('file', body, { contentType: 'application/octet-stream' });
      return job.complete({ output, writes, file });
    },
  });
}

async function misbehave(act: Act, group: string, timeout: Duration): Promise<void> {
  if (act === 'fail') throw httpFailure(new Response(null, { status: 404 }));
  if (act === 'crash') process.kill(process.pid, 'SIGKILL');
  if (act === 'overrun') await sleep(timeout);
  if (act !== 'hang') return;
  // This blocks the thread, so only Lambda can end the invocation. The write bypasses lanekeeper's own protection.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, timeout + 5_000);
  const key = { id: `${group}-survived` };
  await onAws().store.commit([{ kind: 'put', table: log.name, key, fields: {}, when: [] }]);
}

export const task = defineTask('task', seconds(30));

/** Its job messages return soon after a crash. app.ts also leaves Lambda's loop detection on for it. */
export const fragile = defineTask('fragile', seconds(8));

export const childLimit = 3;

export const child = defineJob({
  name: 'child',
  input: v.number(),
  limit: { concurrency: childLimit },
  sharedQueue: 'family',
  async run() {
    const from = Date.now();
    await sleep(300);
    return { from, to: Date.now() };
  },
});

export const parent = defineJob({
  name: 'parent',
  input: v.number(),
  uses: [child],
  sharedQueue: 'family',
  async run(job) {
    if (job.input === 0) return [];
    const requests = Array.from({ length: job.input }, (_, input) => ({ input }));
    const children = await (await job.all('children', child, requests)).results().toArray();
    return children.flatMap((view) => (view.status === 'succeeded' ? [view.output] : []));
  },
});

export const scheduled = defineJob({
  name: 'scheduled',
  input: v.null(),
  limit: { concurrency: 1 },
  schedules: { often: { cron: '* * * * *', input: null } },
  sharedQueue: 'family',
  async run() {},
});

/** The check `add-tenant` deploys this release, in which the job `owned` gets the setting `tenant`. */
export const tenantRelease = 'tenants';

export const defineOwned = (hasTenant: boolean) =>
  defineJob({
    name: 'owned',
    input: v.string(),
    ...(hasTenant && { tenant: (tenant: string) => tenant }),
    sharedQueue: 'family',
    run: (job) => job.sleep('pause', hours(2)),
  });

export const owned = defineOwned(release === tenantRelease);

/** An update that only adds to `count` can't create a row, because the row would have no `owner`. */
export const counts = defineTable({
  name: 'counts',
  item: v.object({ id: v.string(), owner: v.string(), count: v.number() }),
  partitionKey: 'id',
});

export const counter = defineJob({
  name: 'counter',
  input: v.null(),
  retry: { maxAttempts: 1 },
  uses: [counts],
  sharedQueue: 'family',
  run: async (job) =>
    job.complete({ writes: [{ update: counts, key: { id: job.key }, add: { count: 1 } }] }),
});

export const listener = defineConsumer({
  name: 'listener',
  events: [task, fragile, parent],
  uses: [log],
  handle: async ({ job }, { done }) =>
    done({ writes: [recordInLog(`${job.groupId}-events`, job.key)] }),
});

const behaviours = ['fine', 'fails once', 'fails until fixed', 'waits once'] as const;
export type Behaviour = (typeof behaviours)[number];

export const orders = defineQueue({
  name: 'orders',
  schema: v.object({ group: v.string(), entry: v.string(), behaviour: v.picklist(behaviours) }),
  retry: { baseDelay: seconds(1) },
  uses: [log],
  async handle({ body: { group, entry, behaviour }, attempt }, { tables, done }) {
    if (behaviour === 'fails once' && attempt === 1) throw new Error('a planned failure');
    if (behaviour === 'waits once' && attempt === 1)
      throw transient('slow-down', 'a planned failure', { retryAfter: minutes(10) });
    if (behaviour === 'fails until fixed' && !(await tables.get(log, { id: `${group}-fixed` })))
      throw permanent('not-fixed', 'a planned failure');
    return done({ writes: [recordInLog(group, entry)] });
  },
});

/** This is long enough for the whole default margin of 5 seconds. */
export const stalledTimeout = seconds(30);

/**
 * Its handler hangs at a message's first delivery. Only the check `cold-timeout` may send a message to this queue,
 * because that check needs a process that has never handled one. The memory and the margin must keep their defaults.
 */
export const stalled = defineQueue({
  name: 'stalled',
  schema: v.null(),
  timeout: stalledTimeout,
  // A successful retry deletes the record of the timeout, so the retry must not come before the check has read it.
  retry: { baseDelay: minutes(1) },
  uses: [log],
  async handle({ record }, { done }) {
    if (record.attributes.ApproximateReceiveCount !== '1')
      return done({ writes: [recordInLog('stalled', 'delivered again')] });
    // A write to the table `log` would warm up the SDK, and so save lanekeeper time after the timeout.
    // biome-ignore lint/suspicious/noConsole: the check looks for this line in the function's log.
    console.log('The handler hangs.');
    await new Promise(() => {});
  },
});
