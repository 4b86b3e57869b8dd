import { describe, expect, it } from 'vitest';
import {
  type Attempt,
  type Duration,
  days,
  defineJob,
  hours,
  type Job,
  type JobSettings,
  type Json,
  minutes,
  permanent,
  seconds,
  type Table,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { byCustomer, describeJob, range, request, type Task, task } from '../../support/tasks.ts';

/** Doubles its number. For the customer `broken` its first attempt fails, and for `slow` it sleeps for a day. */
const double = defineJob({
  name: 'double',
  input: task,
  async run(job) {
    const { customer, n } = job.input;
    if (customer === 'broken' && job.generation === 1) throw permanent('no-luck', 'oh no');
    if (customer === 'slow') await job.sleep('pause', days(1));
    return n * 2;
  },
});

type Usable = Job | Table;

function defineParent(
  code: (job: Attempt<Task, Usable>) => Promise<unknown>,
  settings: Partial<JobSettings<string, Task, Task, Json>> = {},
) {
  return defineJob({
    name: 'parent',
    input: task,
    run: async (job) => ((await code(job)) ?? null) as Json,
    ...settings,
    uses: [double, ...(settings.uses ?? [])],
  });
}

const inputs = (customer: string, count: number) =>
  range(count).map((n) => ({ input: { customer, n } }));

async function runParent(parent: ReturnType<typeof defineParent>, ...others: (typeof parent)[]) {
  const local = await startLocal({ jobs: [parent, double, ...others] });
  await local.jobs.submit(parent, request('ada', 0));
  await local.runUntilIdle();
  return Object.assign(local, { getParent: () => local.jobs.get(parent, 'ada-0') });
}

describe('a parent', () => {
  it.each([0, 1, 45])(
    'goes on when its %d children have ended, and reads them in order',
    async (count) => {
      const parent = defineParent(async (job) => {
        const { results, ...counts } = await job.all('doubles', double, inputs('ada', count));
        const views = await results().toArray();
        return { ...counts, data: views.map((view) => view.status === 'succeeded' && view.output) };
      });
      await using local = await runParent(parent);

      expect(await local.getParent()).toMatchObject({
        output: { succeeded: count, failed: 0, data: range(count).map((n) => n * 2) },
      });
    },
  );

  it('gets the data of each child that it calls, also in parallel and beside a sleep', async () => {
    const parent = defineParent(async (job) => {
      const first = await job.call('first', double, { input: { customer: 'ada', n: 1 } });
      const [slow, quick] = await Promise.all([
        job.call('slow', double, { input: { customer: 'slow', n: first } }),
        job.call('quick', double, { input: { customer: 'ada', n: 10 } }),
        job.sleep('pause', hours(1)),
      ]);
      return [slow, quick];
    });
    await using local = await runParent(parent);
    expect(await describeJob(local, parent, 'ada-0')).toBe('waiting for children');

    await local.clock.advance(days(1.1));

    expect(await local.getParent()).toMatchObject({ output: [4, 20] });
  });

  it('waits for a child that it has not awaited', async () => {
    const parent = defineParent(async (job) => void job.call('one', double, request('slow', 1)));
    await using local = await runParent(parent);
    expect(await describeJob(local, parent, 'ada-0')).toBe('waiting for children');

    await local.clock.advance(days(1.1));

    expect(await describeJob(local, parent, 'ada-0')).toBe('succeeded');
  });

  it('fails with children that it has not awaited', async () => {
    const parent = defineParent(async (job) => void job.all('all', double, inputs('broken', 2)));
    await using local = await runParent(parent);

    expect(await local.getParent()).toMatchObject({ failure: { code: 'child-failed' } });
  });

  it('can race a child against a timeout', async () => {
    const parent = defineParent((job) =>
      Promise.race([
        job.call('slow', double, { input: { customer: 'slow', n: 1 } }),
        job.sleep('timeout', hours(1)).then(() => 'too late'),
      ]),
    );
    await using local = await runParent(parent);

    await local.clock.advance(hours(1.1));

    expect(await local.getParent()).toMatchObject({ output: 'too late' });
  });

  it.each([0, 8])(
    'sees its child win against a timeout of 5 seconds, beside a step of %d',
    async (count) => {
      let sleep = async (_: Duration) => {};
      const parent = defineParent(async (job) => {
        const timeout = job.sleep('timeout', seconds(5)).then(() => 'too late');
        const race = Promise.race([job.call('quick', double, request('ada', 1)), timeout]);
        const [winner] = await Promise.all([race, job.step('work', () => sleep(seconds(count)))]);
        return winner;
      });
      await using local = await startLocal({ jobs: [parent, double] });
      sleep = (duration) => local.clock.sleep(duration);
      await local.jobs.submit(parent, request('ada', 0));

      await local.clock.advance(minutes(1));

      expect(await local.jobs.get(parent, 'ada-0')).toMatchObject({ output: 2 });
    },
  );

  it('keeps the child of an attempt that crashed, although it would now ask for another', async () => {
    const parent = defineParent((job) =>
      job.call('one', double, { input: { customer: 'ada', n: job.generation } }),
    );
    await using local = await startLocal({ jobs: [parent, double] });
    local.faults.crash({ at: 'save', when: 'before', nth: 2, functionName: 'job-parent' });
    await local.jobs.submit(parent, request('ada', 0));

    await local.runUntilIdle();

    expect(local.telemetry('job-crashed')).toHaveLength(1);
    expect(await local.jobs.get(parent, 'ada-0')).toMatchObject({ output: 2 });
  });

  it('treats its own key as a job that exists when it submits jobs', async () => {
    const parent: ReturnType<typeof defineParent> = defineParent((job) =>
      job.submit('links', parent, [request('ada', 0), request('ada', 1)]),
    );
    await using local = await runParent(parent);

    expect(await local.jobs.list(parent, { status: 'succeeded' }).toArray()).toHaveLength(2);
  });

  it('cancels a child that an operator has retried', async () => {
    const grouped = defineJob({
      name: 'grouped',
      input: task,
      async run(job) {
        if (job.input.n === 1 && job.generation === 1) throw permanent('no-luck', 'oh no');
        await job.sleep('pause', days(1));
        return null as Json;
      },
    });
    const parent = defineParent(
      async (job) => {
        await job.all('all', grouped, [request('ada', 1), request('ada', 2)]);
      },
      { uses: [grouped] },
    );
    await using local = await runParent(parent, grouped);
    await local.jobs.retry(grouped, 'ada-1');
    await local.runUntilIdle();

    await local.jobs.cancel(parent, 'ada-0');
    await local.runUntilIdle();

    expect(await describeJob(local, grouped, 'ada-1')).toBe('cancelled');
  });

  it("calls a child's error by the name that its list and --error use", async () => {
    const buggy = defineJob({
      name: 'buggy',
      input: task,
      retry: { maxAttempts: 1 },
      run: () => Promise.reject(new RangeError('too long')),
    });
    const input = { customer: 'ada', n: 1 };
    const parent = defineParent((job) => job.call('call', buggy, { input }), { uses: [buggy] });
    await using local = await runParent(parent, buggy);

    expect(await local.getParent()).toMatchObject({
      failure: { message: expect.stringContaining('failed with RangeError.') },
    });
  });

  it('fails with its child, and goes on once both have been retried', async () => {
    const requests = [request('ada', 1), request('broken', 2)];
    const parent = defineParent(async (job) => (await job.all('all', double, requests)).succeeded);
    await using local = await runParent(parent);
    expect(await local.getParent()).toMatchObject({
      failure: {
        code: 'child-failed',
        expected: true,
        facts: { succeeded: 1, failed: 1, code: 'no-luck' },
      },
    });

    await local.jobs.retry(double, 'broken-2');
    await local.runUntilIdle();
    await local.jobs.retry(parent, 'ada-0');
    await local.runUntilIdle();

    expect(await local.getParent()).toMatchObject({ output: 2 });
  });

  describe('whose child fails, and takes ten minutes after its retry', () => {
    const grouped = defineJob({
      name: 'grouped',
      input: task,
      async run(job) {
        if (job.input.n === 1 && job.generation === 1) throw permanent('no-luck', 'oh no');
        await job.sleep('pause', minutes(job.input.n === 1 ? 10 : 5));
        return null as Json;
      },
    });

    it('waits for it, although the other children end first', async () => {
      const requests = [request('ada', 1), request('ada', 2)];
      const parent = defineParent(async (job) => (await job.all('all', grouped, requests)).failed, {
        uses: [grouped],
      });
      await using local = await runParent(parent, grouped);

      await local.jobs.retry(grouped, 'ada-1');
      await local.clock.advance(minutes(20));

      expect(await local.getParent()).toMatchObject({ status: 'succeeded', output: 0 });
    });

    it('waits for it if both are retried at once', async () => {
      const parent = defineParent((job) => job.call('one', grouped, request('ada', 1)), {
        uses: [grouped],
      });
      await using local = await runParent(parent, grouped);

      await local.jobs.retry(grouped, 'ada-1');
      await local.jobs.retry(parent, 'ada-0');
      await local.clock.advance(minutes(20));

      expect(await describeJob(local, parent, 'ada-0')).toBe('succeeded');
    });

    it('does not take it for failed in code that catches errors', async () => {
      const requests = [request('ada', 1), request('ada', 2)];
      const parent = defineParent(
        (job) =>
          job.all('all', grouped, requests).then(
            () => 'done',
            () => 'compensated',
          ),
        { uses: [grouped] },
      );
      await using local = await runParent(parent, grouped);

      await local.jobs.retry(grouped, 'ada-1');
      await local.clock.advance(minutes(20));

      expect(await local.getParent()).toMatchObject({ output: 'done' });
    });
  });

  it('leaves its children running when it fails, until it is cancelled', async () => {
    const parent = defineParent((job) =>
      Promise.all([
        job.call('slow', double, request('slow', 1)),
        job.call('broken', double, request('broken', 2)),
      ]),
    );
    await using local = await runParent(parent);
    expect(await describeJob(local, parent, 'ada-0')).toBe('failed');
    expect(await describeJob(local, double, 'slow-1')).toBe('waiting for time');

    await local.jobs.cancel(parent, 'ada-0');
    await local.runUntilIdle();

    expect(await describeJob(local, parent, 'ada-0')).toBe('cancelled');
    expect(await describeJob(local, double, 'slow-1')).toBe('cancelled');
  });

  it('gives each child the input that its request had at the call', async () => {
    const parent = defineParent((job) => {
      const input = { customer: 'ada', n: 0 };
      const calls = range(3).map((n) =>
        job.call(`part ${n}`, double, { input: Object.assign(input, { n }) }),
      );
      return Promise.all(calls);
    });
    await using local = await runParent(parent);

    expect(await local.getParent()).toMatchObject({ output: [0, 2, 4] });
  });

  it('refuses settings for job.call, which has none', async () => {
    const parent = defineParent((job) =>
      // @ts-expect-error Only job.all takes settings.
      job.call('one', double, request('ada', 1), { allowFailures: true }),
    );
    await using local = await runParent(parent);

    expect(await local.getParent()).toMatchObject({ failure: { code: 'setting-unknown' } });
  });

  it('counts failures if it allows them', async () => {
    const requests = [...inputs('ada', 2), ...inputs('broken', 3)];
    const parent = defineParent(async (job) => {
      const { succeeded, failed } = await job.all('all', double, requests, { allowFailures: true });
      return [succeeded, failed];
    });
    await using local = await runParent(parent);

    expect(await local.getParent()).toMatchObject({ output: [2, 3] });
  });

  it('cancels its children when it is cancelled, but not the jobs that it has only submitted', async () => {
    const parent = defineParent(async (job) => {
      await job.submit('own', double, request('slow', 99));
      await job.all('all', double, inputs('slow', 25));
    });
    await using local = await runParent(parent);

    await local.jobs.cancel(parent, 'ada-0');
    await local.runUntilIdle();

    expect(await local.jobs.list(double, { status: 'cancelled' }).toArray()).toHaveLength(25);
    expect(await describeJob(local, double, 'slow-99')).toBe('waiting for time');
  });

  it('keeps its group lock while it waits, and frees its slot for its children', async () => {
    const limit = { name: 'shared', concurrency: 1 };
    const order: number[] = [];
    const grouped = defineJob({
      name: 'grouped',
      input: task,
      limit,
      group: () => 'children',
      async run(job) {
        await job.sleep('pause', minutes(1));
        order.push(job.input.n);
        return null as Json;
      },
    });
    const parent = defineParent(
      async (job) => {
        if (job.input.n === 0) await job.all('all', grouped, inputs('ada', 23));
        else order.push(-1);
      },
      { group: byCustomer, limit, uses: [grouped] },
    );
    await using local = await runParent(parent, grouped);
    await local.jobs.submit(parent, request('ada', 1));

    await local.clock.advance(minutes(30));

    expect(order).toEqual([...range(23), -1]);
  });

  it('may submit a job to its own group, but not wait for one there', async () => {
    const group = { name: 'customer', key: byCustomer };
    const run = async () => null as Json;
    const grouped = defineJob({ name: 'grouped', input: task, group, run });
    const parent = defineParent(
      async (job) => {
        await job.submit('later', grouped, request('ada', 1));
        await job.call('now', grouped, request('ada', 2));
      },
      { group, uses: [grouped] },
    );
    await using local = await runParent(parent, grouped);

    expect(await local.getParent()).toMatchObject({
      failure: {
        code: 'child-in-parent-group',
        message: expect.stringMatching(
          /the same group as this job or an ancestor \(group "customer", key "ada"\).*start it with job\.submit/,
        ),
      },
    });
    expect(await describeJob(local, grouped, 'ada-1')).toBe('succeeded');
    expect(await describeJob(local, grouped, 'ada-2')).toBeUndefined();
  });

  it.each<[string, string, (job: Attempt<Task, Usable>) => Promise<unknown>]>([
    [
      'an invalid input at the end',
      'input-invalid',
      (job) => job.all('a', double, [...inputs('ada', 30), { input: null as never }]),
    ],
    [
      'one key twice',
      'job-key-conflict',
      (job) => job.all('a', double, [request('ada', 1), request('ada', 1)]),
    ],
    ['too many requests', 'too-many-children', (job) => job.all('a', double, Array(100_001))],
    ['no list', 'request-invalid', (job) => job.all('a', double, request('ada', 1) as never)],
    [
      'a mistake in a call that it forgets to await',
      'input-invalid',
      async (job) => void job.call('a', double, { input: null as never }),
    ],
  ])('fails without starting a child if it has %s', async (_, code, run) => {
    await using local = await runParent(defineParent(run));

    expect(await local.getParent()).toMatchObject({ failure: { code } });
    expect(await local.jobs.list(double).toArray()).toEqual([]);
  });

  it('is told to remove a duplicate request, because a child without a key would repeat its work', async () => {
    const requests = [request('ada', 1), request('ada', 1)];
    await using local = await runParent(defineParent((job) => job.all('a', double, requests)));

    expect(await local.getParent()).toMatchObject({
      failure: {
        message: expect.stringMatching(/Remove the duplicates.* only if both jobs should run$/),
      },
    });
  });

  it('fails if the key of a child belongs to another job', async () => {
    const parent = defineParent(async (job) => {
      await job.submit('first', double, request('ada', 1));
      await job.call('second', double, request('ada', 1));
    });
    await using local = await runParent(parent);

    expect(await local.getParent()).toMatchObject({ failure: { code: 'job-key-conflict' } });
  });
});
