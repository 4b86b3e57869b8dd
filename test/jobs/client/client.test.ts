import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { Store } from '../../../lib/core/ports/store.ts';
import { createJobs, defineJob, minutes, permanent, seconds } from '../../../lib/index.ts';
import { getDefinition, wrapRun } from '../../../lib/jobs/definition/job-definition.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import { prepareSubmission } from '../../support/submissions.ts';
import { advanceClock, deliverLastJobMessage } from '../helpers.ts';

const exportJob = defineJob({
  name: 'export',
  input: v.object({
    dataset: v.pipe(v.string(), v.nonEmpty('a dataset must be named, got ""')),
    padding: v.optional(v.string(), ''),
  }),
  async run(job) {
    if (job.input.dataset === 'bad') throw permanent('no-dataset', 'there is none');
    if (job.input.dataset === 'verbose') throw permanent('no-dataset', 'x'.repeat(4_000));
    const result = await job.writeFile('a.txt', 'abc', { contentType: 'text/plain' });
    return job.complete({ file: result, output: { rows: 1 } });
  },
});

const input = { dataset: 'cars' };

/** Runs the job that was queued last. */
const runJob = (backend: TestBackend) => deliverLastJobMessage(backend, exportJob);

/** Starts a worker that claims the job and then hangs. */
async function startHangingWorker(backend: TestBackend): Promise<void> {
  const hangingJob = wrapRun(getDefinition(exportJob), () => new Promise(() => {}));
  void deliverLastJobMessage(backend, hangingJob);
  while (backend.job('export', 'a')['status'] !== 'running')
    await new Promise((resolve) => setImmediate(resolve));
}

/** Returns a store that loses the responses to its first commits. */
const loseResponses = (backend: TestBackend, times: number): Store => {
  let left = times;
  return Object.assign(Object.create(backend.store), {
    commit: async (writes: Parameters<Store['commit']>[0]) => {
      const commit = await backend.store.commit(writes);
      left -= 1;
      return left >= 0 ? { kind: 'unconfirmed' } : commit;
    },
  });
};

describe('submitting a job', () => {
  it('creates it once, however often the same key is submitted', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);

    const first = await jobs.submit(exportJob, { key: 'a', input });
    const second = await jobs.submit(exportJob, { key: 'a', input: { dataset: 'cars' } });

    expect(first).toMatchObject({ created: true, status: 'queued', version: 1 });
    expect(second).toMatchObject({ created: false });
    expect(backend.kinds().filter((kind) => kind === 'job-submitted')).toHaveLength(1);
  });

  it('refuses one of two concurrent requests with the same key and different inputs', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    const large = (dataset: string) => ({ dataset, padding: 'x'.repeat(20_000) });

    const both = await Promise.all(
      ['cars', 'movies'].map((dataset) =>
        jobs.submit(exportJob, { key: 'a', input: large(dataset) }).catch((error) => error),
      ),
    );

    expect(both).toMatchObject([{ created: true }, { code: 'job-key-conflict' }]);
    expect(backend.sent).toEqual([]);
    await runJob(backend);
    expect(backend.job('export', 'a')).toMatchObject({ status: 'succeeded' });
  });

  it('throws the error of a broken schema and writes nothing', async () => {
    const backend = createTestBackend();
    const broken = new Error('the schema is broken');
    const validate = () => {
      throw broken;
    };
    const job = defineJob({
      name: 'export',
      input: { '~standard': { version: 1, vendor: 'own', validate } },
      run: async () => {},
    });

    const submitting = createJobs(backend).submit(job, { key: 'a', input });

    await expect(submitting).rejects.toBe(broken);
    expect(backend.store.rawRows('jobs')).toEqual([]);
  });

  it('creates one job for fifty concurrent callers', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);

    const all = await Promise.all(
      Array.from({ length: 50 }, () => jobs.submit(exportJob, { key: 'a', input })),
    );

    expect(all.filter(({ created }) => created)).toHaveLength(1);
    expect(all.filter(({ created }) => !created)).toHaveLength(49);
  });

  it.each([
    [
      'the same key with other input',
      { key: 'a', input: { dataset: 'movies' } },
      'job-key-conflict',
    ],
    ['a group in the request', { key: 'b', input, groupId: 'B' }, 'setting-unknown'],
    ['input that the schema refuses', { key: 'b', input: { dataset: '' } }, 'input-invalid'],
    ['a key that is not a string', { key: 42 as never, input }, 'job-key-invalid'],
    ['a key that UTF-8 can’t carry', { key: 'a\ud800', input }, 'job-key-invalid'],
    ['no input at all', { key: 'b' } as never, 'input-invalid'],
    ['an empty key', { key: '', input }, 'job-key-invalid'],
    ['a key above 1 KB', { key: 'x'.repeat(1_025), input }, 'job-key-invalid'],
    [
      'input above 6 MiB',
      { key: 'b', input: { dataset: 'x'.repeat(6 * 1024 * 1024) } },
      'input-too-large',
    ],
  ])('refuses %s, and writes nothing', async (_, request, code) => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });
    const before = backend.store.rawRows('jobs');

    const submitted = jobs.submit(exportJob, request);

    await expect(submitted).rejects.toMatchObject({ code, action: 'give-up' });
    expect(backend.store.rawRows('jobs')).toEqual(before);
  });

  it.each([
    ['is empty', ''],
    ['is too long', 'x'.repeat(1_025)],
    ['is not a string', 42],
  ])('refuses a job whose group %s, and writes nothing', async (_, group) => {
    const backend = createTestBackend();
    const job = defineJob({
      name: 'grouped',
      input: v.object({}),
      group: () => group as string,
      run: async () => {},
    });

    const submitted = createJobs(backend).submit(job, { key: 'a', input: {} });

    await expect(submitted).rejects.toMatchObject({ code: 'group-id-invalid' });
    expect(backend.store.rawRows('jobs')).toEqual([]);
  });

  it('refuses an input that can’t be converted to JSON', async () => {
    const jobs = createJobs(createTestBackend());
    const cyclic = { dataset: 'cars' };
    Object.assign(cyclic, { self: cyclic });

    const submitted = jobs.submit(exportJob, { key: 'a', input: cyclic });

    await expect(submitted).rejects.toMatchObject({ code: 'input-invalid' });
  });

  it('compares inputs before the schema’s defaults are applied', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });

    const explicit = jobs.submit(exportJob, {
      key: 'a',
      input: { ...input, padding: '' },
    });

    await expect(explicit).rejects.toMatchObject({ code: 'job-key-conflict' });
  });

  it('stores an input above 16 KB in S3 under its hash, where the worker reads it', async () => {
    const backend = createTestBackend();
    const padding = 'ä'.repeat(10_000);
    await createJobs(backend).submit(exportJob, { key: 'a', input: { ...input, padding } });
    await createJobs(backend).submit(exportJob, { key: 'a', input: { ...input, padding } });

    await runJob(backend);

    const row = backend.job('export', 'a');
    expect(row).not.toHaveProperty('input');
    expect(row['inputKey']).toMatch(/^inputs\/export-[0-9a-f]{32}\/\w{26}\/\w{26}-[0-9a-f]{64}$/);
    expect(row).toMatchObject({ status: 'succeeded' });
  });

  it('throws if DynamoDB never responds, because the job may exist', async () => {
    const backend = createTestBackend();
    const jobs = createJobs({ ...backend, store: loseResponses(backend, 99) });

    const submitting = jobs.submit(exportJob, { key: 'a', input }).catch((error) => error);
    await skipDelays(backend);

    expect(await submitting).toMatchObject({ code: 'submit-unconfirmed', action: 'retry' });
  });

  it('works in the caller’s own transaction, which is refused if the job exists', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    const order = (id: string) => ({
      kind: 'put' as const,
      table: 'own',
      key: { pk: id, sk: 'row' },
      fields: {},
      when: [],
    });
    const commit = async (id: string) =>
      backend.store.commit([
        ...(await prepareSubmission(backend, exportJob, { key: 'a', input })),
        order(id),
      ]);

    const first = await commit('o-1');
    const second = await commit('o-2');

    expect(first.kind).toBe('committed');
    expect(second).toMatchObject({ kind: 'refused', index: 0 });
    expect(backend.store.peek('own', { pk: 'o-2', sk: 'row' })).toBeUndefined();
    expect(await jobs.get(exportJob, 'a')).toMatchObject({ status: 'queued' });
  });
});

/** Advances the clock, so that a caller that waits between its tries goes on. */
async function skipDelays(backend: TestBackend): Promise<void> {
  for (let i = 0; i < 20; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    advanceClock(backend, seconds(10));
  }
}

describe('reading a job', () => {
  it('returns the output and the file of a job that succeeded', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });
    await runJob(backend);

    const view = await jobs.get(exportJob, 'a');
    const url = view?.status === 'succeeded' && (await view.file?.url({ expiresIn: minutes(5) }));

    expect(view).toMatchObject({ ended: true, output: { rows: 1 } });
    expect(view).toMatchObject({ file: { size: 3, contentType: 'text/plain' } });
    expect(url).toContain('memory://results/results/export-');
  });

  it('says whether a job has ended, and why it has no file', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'bad', input: { dataset: 'bad' } });

    const views = [await jobs.get(exportJob, 'none'), await jobs.get(exportJob, 'bad')];
    await runJob(backend);
    await jobs.submit(exportJob, { key: 'c', input });
    await jobs.cancel(exportJob, 'c');
    views.push(await jobs.get(exportJob, 'bad'), await jobs.get(exportJob, 'c'));

    expect(views).toMatchObject([
      undefined,
      { ended: false, status: 'queued' },
      { ended: true, status: 'failed', failure: { code: 'no-dataset' } },
      { ended: true, status: 'cancelled' },
    ]);
  });
});

describe('an operator', () => {
  it.each([
    ['cancels', 'a queued job at once', 'cancel', 'queued', 'cancelled'],
    ['finds', 'a cancelled job cancelled already', 'cancel', 'cancelled', 'cancelled'],
    ['can’t cancel', 'a job that succeeded', 'cancel', 'succeeded', 'job-ended'],
    ['cancels', 'a failed job', 'cancel', 'failed', 'cancelled'],
    ['queues', 'a failed job again', 'retry', 'failed', 'queued'],
    ['can’t queue', 'a succeeded job again', 'retry', 'succeeded', 'job-ended'],
    ['can’t queue', 'a cancelled job again', 'retry', 'cancelled', 'job-ended'],
    ['finds', 'a queued job queued already in a retry', 'retry', 'queued', 'queued'],
  ] as const)('%s %s', async (_result, _subject, action, state, expected) => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, {
      key: 'a',
      input: { dataset: state === 'failed' ? 'bad' : 'cars' },
    });
    if (state === 'cancelled') await jobs.cancel(exportJob, 'a');
    if (state === 'succeeded' || state === 'failed') await runJob(backend);

    const changed = await jobs[action](exportJob, 'a', { reason: 'a test' }).then(
      ({ status }) => status,
      ({ code }) => code,
    );

    expect(changed).toBe(expected);
  });

  it.each(['cancel', 'retry'] as const)('can’t %s a job that does not exist', async (action) => {
    const jobs = createJobs(createTestBackend());

    await expect(jobs[action](exportJob, 'none')).rejects.toMatchObject({ code: 'job-missing' });
  });

  it('can’t retry a running job without force', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });
    await startHangingWorker(backend);

    await expect(jobs.retry(exportJob, 'a')).rejects.toMatchObject({
      code: 'job-running',
      message: expect.stringContaining('a new attempt while the old one may still be running'),
    });
    await jobs.cancel(exportJob, 'a');
    await expect(jobs.retry(exportJob, 'a')).rejects.toMatchObject({
      code: 'job-running',
      message: expect.stringMatching(
        /only mark it as cancelled, while its code may still be running/,
      ),
    });
  });

  it('retries a failed job with reset limits, a new generation and a new job message', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input: { dataset: 'bad' } });
    await runJob(backend);
    const before = backend.job('export', 'a');

    await jobs.retry(exportJob, 'a', { reason: 'the dataset is back' });
    await runJob(backend);

    const row = backend.job('export', 'a');
    expect(row).toMatchObject({
      status: 'failed',
      failures: 0,
      generation: Number(before['generation']) + 2,
    });
    const types = (row['events'] as { type: string }[]).map(({ type }) => type);
    expect(types).toEqual(['export.failed', 'export.failed']);
  });

  it.each(['cancel', 'retry'] as const)('can’t %s with a reason above 4 KB', async (action) => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });
    const before = backend.job('export', 'a');

    const long = jobs[action](exportJob, 'a', { reason: 'ä'.repeat(2_049) });
    const other = jobs[action](exportJob, 'a', { reason: { who: 'me' } as never });

    await expect(long).rejects.toMatchObject({
      code: 'reason-invalid',
      message: expect.stringContaining('4098 bytes'),
    });
    await expect(other).rejects.toMatchObject({ message: expect.stringContaining('object') });
    expect(backend.job('export', 'a')).toEqual(before);
  });

  it('gets a result for the new state if a worker changes the job in between', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input });
    const read = backend.store.read.bind(backend.store);
    const late: Store = Object.assign(Object.create(backend.store), {
      read: async (...args: Parameters<Store['read']>) => {
        const row = await read(...args);
        await runJob(backend);
        return row;
      },
      commit: (writes: Parameters<Store['commit']>[0]) => backend.store.commit(writes),
    });

    const change = createJobs({ ...backend, store: late }).cancel(exportJob, 'a');

    await expect(change).rejects.toMatchObject({ code: 'job-ended' });
    expect(backend.job('export', 'a')).toMatchObject({ status: 'succeeded' });
  });

  it.each<['running' | 'failed', string]>([
    ['running', 'cars'],
    ['failed', 'bad'],
  ])(
    'retries a %s job once, even if its response was lost and a worker has gone on',
    async (status, dataset) => {
      const backend = createTestBackend();
      const jobs = createJobs(backend);
      await jobs.submit(exportJob, { key: 'a', input: { dataset } });
      let stateAfterChange: unknown;
      const change = async () => {
        let isFirst = true;
        const store: Store = Object.assign(Object.create(backend.store), {
          read: (...key: Parameters<Store['read']>) => backend.store.read(...key),
          commit: async (writes: Parameters<Store['commit']>[0]) => {
            const commit = await backend.store.commit(writes);
            if (!isFirst) return commit;
            isFirst = false;
            await (status === 'failed' ? runJob(backend) : startHangingWorker(backend));
            const { generation, events } = backend.job('export', 'a');
            stateAfterChange = { generation, events };
            return { kind: 'unconfirmed' };
          },
        });
        const changing = createJobs({ ...backend, store }).retry(exportJob, 'a', { force: true });
        await skipDelays(backend);
        return changing;
      };
      if (status === 'failed') await runJob(backend);
      else await startHangingWorker(backend);

      const changed = await change();

      expect(changed).toMatchObject({ ended: false });
      const { generation, events } = backend.job('export', 'a');
      expect({ generation, events }).toEqual(stateAfterChange);
    },
  );

  it('can retry a job only while its row has space for the last event', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);
    await jobs.submit(exportJob, { key: 'a', input: { dataset: 'verbose' } });
    await runJob(backend);
    const { pk, sk } = backend.storedJob('export', 'a') as { pk: string; sk: string };
    const [event] = backend.storedJob('export', 'a')['events'] as object[];
    const history = { events: [{ ...event, json: `"${'x'.repeat(170_000)}"` }] };
    await backend.store.commit([
      { table: 'jobs', key: { pk, sk }, when: [], kind: 'update', set: history },
    ]);
    let refusal: unknown;
    for (let i = 0; i < 20 && refusal === undefined; i++) {
      await jobs.retry(exportJob, 'a').catch((error) => {
        refusal = error;
      });
      await runJob(backend);
    }

    expect(refusal).toMatchObject({ code: 'events-full' });
    expect(backend.job('export', 'a')).toMatchObject({ status: 'failed' });
    expect(JSON.stringify(backend.job('export', 'a')).length).toBeLessThan(400 * 1024);
  });
});

describe('defining a job', () => {
  const settings = { input: v.object({}), run: async () => {} };

  it.each(['', 'with space', 'ü', 'x'.repeat(65), 'a/b', undefined, 42])(
    'refuses the name %j',
    (name) => {
      expect(() => defineJob({ ...settings, name: name as string })).toThrow(
        expect.objectContaining({ code: 'job-name-invalid' }),
      );
    },
  );

  it.each<[object, string]>([
    [{ input: undefined }, 'job-input-invalid'],
    [{ input: { type: 'object' } }, 'job-input-invalid'],
    [{ run: undefined }, 'job-code-invalid'],
    [{ group: 'A' }, 'setting-invalid'],
  ])('refuses %j from a caller without types', (part, code) => {
    expect(() => defineJob({ ...settings, name: 'x', ...part })).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining('job "x"') }),
    );
  });

  it.each([
    { retry: { maxAttempts: 0 } },
    { retry: { maxAttempts: Number.NaN } },
    { memorySize: 64 },
    { runOn: 'fargate' as never },
    { timeout: minutes(31) },
    { timeout: minutes(11 * 60 + 1), runOn: 'container' as const },
    { timeout: minutes(0) },
  ])('refuses the setting %j', (limits) => {
    expect(() => defineJob({ ...settings, name: 'x', ...limits })).toThrow(
      expect.objectContaining({ code: 'setting-invalid' }),
    );
  });

  it('is required by createHandler, which also refuses two jobs with the same name', () => {
    const job = defineJob({ ...settings, name: 'x' });
    const fake = { name: 'x', timeout: job.timeout } as typeof job;

    expect(() => createHandlerOn(fake, createTestBackend())).toThrow(
      expect.objectContaining({ code: 'definition-invalid' }),
    );
    for (const none of [[], undefined, [undefined]])
      expect(() => createHandlerOn(none as never, createTestBackend())).toThrow(
        expect.objectContaining({ code: 'definition-invalid' }),
      );
    expect(() =>
      createHandlerOn([job, defineJob({ ...settings, name: 'x' })], createTestBackend()),
    ).toThrow(
      expect.objectContaining({
        code: 'job-name-twice',
        // The unfinished jobs of a renamed job would never run.
        message: expect.stringContaining("Rename the one that isn't deployed yet"),
      }),
    );
  });
});

it('refuses the name of a job in place of its definition, instead of finding no job', async () => {
  const jobs = createJobs(createTestBackend());
  const name = 'export' as never;
  const calls = [
    () => jobs.get(name, 'a'),
    () => jobs.wait(name, 'a', { timeout: seconds(0) }),
    () => jobs.readStep(name, 'a', 'charge'),
    () => jobs.cancel(name, 'a'),
    () => jobs.retry(name, 'a'),
  ];

  for (const call of calls) await expect(call()).rejects.toMatchObject({ code: 'job-not-defined' });
});
