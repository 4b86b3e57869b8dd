import { describe, expect, it, vi } from 'vitest';
import { hours, permanent, seconds } from '../../../lib/index.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import { own } from '../../support/tables.ts';
import { type Code, submitSteps } from './helpers.ts';

const timeout = hours(1);
const text = { contentType: 'text/plain' };
const key = { pk: 'a', sk: 'a' };
const one = () => 1;
const declineOnce = () =>
  vi.fn(async () => 'ok').mockRejectedValueOnce(permanent('declined', 'no money'));

/** Makes requests take time, as they do on AWS. */
function slowDown({ store, bucket, clock }: TestBackend): void {
  const commit = store.commit.bind(store);
  const read = store.read.bind(store);
  const create = bucket.create.bind(bucket);
  store.commit = (...args) => clock.sleep(seconds(0.1)).then(() => commit(...args));
  store.read = (table, key) =>
    table === own.name ? clock.sleep(seconds(0.1)).then(() => read(table, key)) : read(table, key);
  bucket.create = (...args) => clock.sleep(seconds(0.1)).then(() => create(...args));
}

describe.each<[string, Code]>([
  ['job.progress', (job) => job.progress(1)],
  ['job.writeFile', (job) => job.writeFile('draft', 'text', text)],
  ['job.tables.get', (job) => job.tables.get(own, key)],
  ['job.tables.get in a step', (job) => job.step('read', () => job.tables.get(own, key).then(one))],
])('%s between steps', (_, request) => {
  it('is not cut off by a wait that the job awaits later', async () => {
    const ask = vi.fn(one);
    const { deliver, backend } = await submitSteps(async (job) => {
      const vote = job.waitFor('vote', { timeout });
      await request(job);
      await job.step('ask', ask);
      return vote;
    });
    slowDown(backend);

    expect(await deliver()).toMatchObject({ status: 'waiting' });
    expect(ask).toHaveBeenCalledOnce();
  });

  it('does not make a parallel branch look like changed code', async () => {
    const { deliver, backend, notify } = await submitSteps((job) =>
      Promise.all([
        request(job).then(() => job.step('ask', one)),
        job.waitFor('vote', { timeout }),
      ]),
    );
    await deliver();
    await notify('yes');
    slowDown(backend);

    expect(await deliver()).toMatchObject({ output: [1, { data: 'yes' }] });
  });
});

describe('a stream for job.writeFile', () => {
  it('can call steps and waits', async () => {
    const { deliver, wakeAfter } = await submitSteps(async (job) => {
      async function* readPages() {
        yield await job.step('first', () => 'ab');
        await job.sleep('pause', timeout);
        yield await job.step('second', () => 'c');
      }
      return (await job.writeFile('pages', readPages(), text)).size;
    });
    await deliver();
    await wakeAfter(timeout);

    expect(await deliver()).toMatchObject({ output: 3 });
  });
});

describe('a step that fails while the job goes on', () => {
  it.each(['later', 'never'])('fails the job until a retry if it is awaited %s', async (when) => {
    const charge = declineOnce();
    const { deliver, jobs, job } = await submitSteps(async (attempt) => {
      const payment = attempt.step('charge', charge);
      await attempt.step('pack', one);
      await attempt.step('label', one);
      if (when === 'later') await payment;
    });

    expect(await deliver()).toMatchObject({ status: 'failed', failure: { code: 'declined' } });
    await jobs.retry(job, 'a');

    expect(await deliver()).toMatchObject({ status: 'succeeded' });
    expect(charge).toHaveBeenCalledTimes(2);
  });

  it('does not run again once the job has caught the error of a parallel step', async () => {
    const steps = [declineOnce(), declineOnce()];
    const { deliver, wakeAfter } = await submitSteps(async (job) => {
      try {
        for (const result of steps.map((step, n) => job.step(`s${n}`, step))) await result;
      } catch {
        await job.sleep('pause', timeout);
      }
    });
    await deliver();
    await wakeAfter(timeout);

    expect(await deliver()).toMatchObject({ status: 'succeeded' });
    expect(steps[1]).toHaveBeenCalledOnce();
  });

  it('does not run again if the attempt ends during a short sleep in its catch', async () => {
    const backend = createTestBackend();
    const charge = declineOnce();
    const code: Code = async (job) => {
      const lastSeconds = seconds(job.remaining() / 1_000 - 2);
      const chargeSlowly = () => backend.clock.sleep(lastSeconds).then(charge);
      return job
        .step('charge', chargeSlowly)
        .catch(() => job.sleep('pause', seconds(5)).then(() => 'declined'));
    };
    const { deliver } = await submitSteps(code, {}, backend);
    expect(await deliver()).toMatchObject({ status: 'waiting', reason: 'retry' });

    expect(await deliver()).toMatchObject({ output: 'declined' });
    expect(charge).toHaveBeenCalledOnce();
  });

  it('counts as caught in Promise.allSettled', async () => {
    const { deliver } = await submitSteps((job) =>
      Promise.allSettled([job.step('a', declineOnce()), job.step('b', one)]).then((results) =>
        results.map(({ status }) => status),
      ),
    );

    expect(await deliver()).toMatchObject({ output: ['rejected', 'fulfilled'] });
  });
});

describe('a wait beside other work', () => {
  it.each<[string, Code]>([
    ['job.sleep', (job) => job.sleep('pause', seconds(20))],
    ['job.waitFor', (job) => job.waitFor('vote', { timeout: seconds(20) })],
  ])('ends on time while a step is running: %s', async (_, wait) => {
    const backend = createTestBackend();
    const { clock } = backend;
    const start = clock.now();
    const code: Code = (job) =>
      Promise.all([
        wait(job).then(() => clock.now() - start),
        job.step('slow', () => clock.sleep(seconds(40))),
      ]).then(([waited]) => waited);
    const { deliver } = await submitSteps(code, {}, backend);

    expect(await deliver()).toMatchObject({ output: 20_000 });
  });

  it('throws no error into a branch that it has cut off', async () => {
    const onError = vi.fn();
    let respond = (_: unknown): void => {};
    const response = new Promise((resolve) => {
      respond = resolve;
    });
    const { deliver } = await submitSteps((job) =>
      Promise.all([
        response.then(() => job.step('a', one)).catch(onError),
        job.sleep('pause', timeout),
      ]),
    );
    await deliver();

    respond('late');
    await new Promise((resolve) => setImmediate(resolve));

    expect(onError).not.toHaveBeenCalled();
  });
});
