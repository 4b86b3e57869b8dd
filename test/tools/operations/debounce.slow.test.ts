import { expect, it } from 'vitest';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import type { Store } from '../../../lib/core/ports/store.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { applyJobAction } from '../../../lib/tools/operations/jobs/actions/actions.ts';
import { readJob } from '../../../lib/tools/operations/jobs/details.ts';
import { search } from '../../../lib/tools/operations/jobs/search.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { defineIndexing, toUpdate } from '../cli/indexing.config.ts';
import { payout, startProject, toWords, transfer } from './project.ts';

async function startShop(...versions: readonly number[]) {
  const { index } = defineIndexing();
  const project = startProject({ jobs: [index, payout, transfer] });
  async function update(version: number, key = `p7:${version}`) {
    await project.local.jobs.submit(index, { ...toUpdate(version), key });
    await project.settle();
  }
  for (const version of versions) await update(version);
  return { ...project, update, read: (key: string) => project.read(key, index) };
}

/** Returns a source whose store has some of its methods replaced. */
function replaceInStore(source: Source, methods: Partial<Store>): Source {
  const { store } = source.backend;
  const replaced: Store = {
    knows: (table) => store.knows(table),
    read: (...args) => store.read(...args),
    query: (...args) => store.query(...args),
    scan: (...args) => store.scan(...args),
    commit: (...args) => store.commit(...args),
    ...methods,
  };
  // The pauses between the sends of a write would otherwise wait for the manual clock.
  const { clock } = source.backend;
  const withoutPauses = {
    now: () => clock.now(),
    alarm: clock.alarm.bind(clock),
    async sleep() {},
  };
  return {
    ...source,
    backend: { ...overrideBackend(source.backend, { store: replaced }), clock: withoutPauses },
  };
}

const reset = {
  kind: 'reset-version',
  job: { id: createJobId('index', 'p7:9000') },
  version: 9000,
} as const;

it('links a superseded job to the newer job, and offers only the reset', async () => {
  const { read, source } = await startShop(3, 40);

  const { job, offers, advice } = await read('p7:3');
  const [match] = (await search(source, 'p7:3')).items;

  const to = { kind: 'job', id: createJobId('index', 'p7:40') };
  expect(job).toMatchObject({ status: 'superseded', label: 'Superseded' });
  expect(job.activity).toContainEqual({ kind: 'link', text: 'p7:40', to });
  expect(offers).toMatchObject([{ kind: 'reset-version', version: 40 }]);
  expect(advice).toEqual([]);
  expect(toWords(match?.detail)).toContain('It was superseded by p7:40 (version 40)');
});

it('refuses a button of a job that was superseded after the page had shown it', async () => {
  const { read, update, press } = await startShop(3);
  const { offers } = await read('p7:3');
  await update(4);

  const { kind, message } = await press(offers[0]);

  expect(offers[0]?.label).toBe('Start now');
  expect([kind, toWords(message)]).toEqual([
    'stale',
    expect.stringContaining('superseded by p7:4'),
  ]);
});

it('reads a debounce row only for a debounced job, and shows the job if that read fails', async () => {
  const { source, submit } = await startShop(3);
  const plainId = await submit('po-1');
  let reads = 0;
  const denied = replaceInStore(source, {
    async read(table, key) {
      if (key['sk'] !== 'debounce') return source.backend.store.read(table, key);
      reads += 1;
      throw new Error('access denied');
    },
  });

  await readJob(denied, plainId);
  expect(reads).toBe(0);
  const { sentence } = await readJob(denied, createJobId('index', 'p7:3'));
  expect(toWords(sentence)).toMatch(/remembers could not be read \(.*access denied\)/);
});

it.each([
  ['a new job arrives before the write is sent again', 1, 41],
  ['every response is lost', Number.POSITIVE_INFINITY, undefined],
])('reports a reset as done if its response is lost, and %s', async (_, losses, nextVersion) => {
  const { source, update, read } = await startShop(9000);
  let sends = 0;
  const lossy = replaceInStore(source, {
    async commit(writes) {
      const result = await source.backend.store.commit(writes);
      if (++sends > losses) return result;
      if (nextVersion !== undefined) await update(nextVersion);
      return { kind: 'unconfirmed' };
    },
  });

  expect(await applyJobAction(lossy, reset)).toMatchObject({ kind: 'done' });
  expect((await read('p7:9000')).debounce?.rememberedVersion).toBe(nextVersion);
});

it('does not report a reset as done if its write never arrives', async () => {
  const { source } = await startShop(9000);
  const down = replaceInStore(source, { commit: async () => ({ kind: 'unconfirmed' }) });

  await expect(applyJobAction(down, reset)).rejects.toThrow('may or may not have succeeded');
});

it('resets a version although another job with that version arrives at the same time', async () => {
  const { source, update, read } = await startShop(9000);
  let sends = 0;
  const busy = replaceInStore(source, {
    async commit(writes) {
      if (++sends === 1) await update(9000, 'p7:again');
      return source.backend.store.commit(writes);
    },
  });

  expect(await applyJobAction(busy, reset)).toMatchObject({ kind: 'done' });
  expect((await read('p7:again')).debounce).toEqual({ version: 9000 });
});
