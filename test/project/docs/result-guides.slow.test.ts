import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { openExisting } from '../../../lib/core/ports/bucket.ts';
import {
  type Consumer,
  days,
  defineConsumer,
  defineJob,
  hours,
  type Job,
  minutes,
  type Queue,
  seconds,
  type Table,
} from '../../../lib/index.ts';
import { type LocalEnvironment, simulate, startLocal } from '../../../lib/local/index.ts';
import { listKeys } from '../../jobs/helpers.ts';
import { type Edit, loadExample } from './examples.ts';

type Links = { getLink(id: string, name: string): Promise<string | undefined> };

const { tidy } = loadExample<{ tidy: Consumer }>('tidy.ts');

const loadService = (...edits: readonly Edit[]) =>
  loadExample<{ render: Job; edits: Queue; documents: Table }>('documents.ts', { edits });

const createEdit = (version: number) => ({ id: 'memo', version, text: `text ${version}` });

const submit = (local: LocalEnvironment, render: Job, version: number) =>
  local.jobs.submit(render, { key: `memo:${version}`, input: createEdit(version) });

/** Submits each version after the previous one has ended, so that they don't form a burst. */
async function submitSlowly(local: LocalEnvironment, render: Job, ...versions: readonly number[]) {
  for (const version of versions) {
    await submit(local, render, version);
    await local.runUntilIdle();
  }
}

/** Returns the text behind the page's link, once the candidates are gone. */
async function readAfterCleanup({ clock, backend }: Pick<LocalEnvironment, 'clock' | 'backend'>) {
  await clock.advance(hours(3));
  return readPage({ backend });
}

async function readPage({ backend }: Pick<LocalEnvironment, 'backend'>) {
  const { getLink } = loadExample<Links>('links.ts', { backend });
  const link = await getLink('memo', 'page');
  return link && text(openExisting(backend.bucket, new URL(link).pathname.slice(1)));
}

describe('the test in "Keep only the newest result"', () => {
  loadExample('documents.test.ts', { packages: { 'lanekeeper/aws': { onAws } } });
});

describe('"Keep only the newest result"', () => {
  it('ends with the newest file under random faults, if edits are shuffled and repeated', async () => {
    const { render, edits } = loadService();

    const result = await simulate({
      jobs: [render],
      queues: [edits],
      consumers: [tidy],
      seeds: 200,
      async scenario(local, random) {
        const shuffled = [1, 1, 2, 3, 3]
          .map((version) => ({ version, place: random.fraction() }))
          .toSorted((a, b) => a.place - b.place);
        for (const { version } of shuffled)
          await local.queue(edits).send(createEdit(version), { group: 'memo' });
      },
      async check(local) {
        expect(await readAfterCleanup(local)).toBe('text 3');
        expect(local.telemetry('job-failed')).toEqual([]);
        for (const key of ['memo:1', 'memo:2'])
          expect((await local.jobs.get(render, key))?.status).toMatch(/^(erased|superseded)$/);
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it('publishes version 3 of 1, 3 and 2, and never renders 2', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render] });

    await submitSlowly(local, render, 1, 3, 2);

    expect(await readAfterCleanup(local)).toBe('text 3');
    expect(local.events(render).map(({ data }) => data)).toEqual([
      {},
      { obsoleteJobKey: 'memo:1' },
    ]);
  });

  it.each<[string, Edit[], string]>([
    ['keeps a version that only its row knows, as after a restore of the jobs', [], 'memo:2'],
    ['against the advice: discards it without the check', [[/if \(current &&.*/, '']], 'memo:3'],
  ])('%s', async (_, edits, obsoleteJobKey) => {
    const { render, documents } = loadService(...edits);
    await using local = await startLocal({ jobs: [render] });
    const item = { id: 'memo', version: 3, renderKey: 'memo:3' };
    await local.tables.commit([{ put: documents, item }]);

    await submitSlowly(local, render, 2);

    expect(local.events(render)).toMatchObject([{ data: { obsoleteJobKey } }]);
  });

  it('against the advice: loses a preview that version 3 has taken from version 1', async () => {
    const { render } = loadService([
      'job.key, files }',
      'job.key, files: { ...files, preview: current?.files.preview ?? files.preview } }',
    ]);
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });

    await submitSlowly(local, render, 1, 3);
    await local.clock.advance(days(2));

    const { files } = local.row('documents', { id: 'memo' }) as {
      files: { page: string; preview: string };
    };
    const keys = await listKeys(local.backend.bucket);
    expect(keys).toContain(files.page);
    expect(keys).not.toContain(files.preview);
  });

  it('keeps the newest file if an operator retries an old version', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render] });
    local.faults.crash({ at: 'complete', when: 'before', times: 5 });
    await submitSlowly(local, render, 1, 2);
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({ status: 'failed' });

    await local.jobs.retry(render, 'memo:1');

    expect(await readAfterCleanup(local)).toBe('text 2');
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({
      failure: { code: 'job-superseded' },
    });
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('keeps replaced files for a day, and then only the newest', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });

    await submitSlowly(local, render, 1, 3, 2, 4);
    await local.clock.advance(hours(23));
    expect(await listKeys(local.backend.bucket)).toHaveLength(6);
    await submit(local, render, 1);
    await local.clock.advance(days(3));

    expect(await readAfterCleanup(local)).toBe('text 4');
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('keeps a newer version that is saved during the render', async () => {
    const { render } = loadService([/debounce: \{.*?\n {2}\},/s, '']);
    await using local = await startLocal({ jobs: [render], workers: 2 });
    local.faults.slow('complete', seconds(5));

    await submit(local, render, 1);
    await local.clock.advance(seconds(1));
    await submit(local, render, 2);

    expect(await readAfterCleanup(local)).toBe('text 2');
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({
      generation: 2,
      output: { obsoleteJobKey: 'memo:1' },
    });
  });

  it('links to a render that another job has started without a key', async () => {
    const { render } = loadService();
    const importer = defineJob({
      name: 'import',
      input: z.null(),
      uses: [render],
      run: async (job) => void (await job.submit('render', render, { input: createEdit(2) })),
    });
    await using local = await startLocal({ jobs: [render, importer], consumers: [tidy] });

    await submitSlowly(local, render, 1);
    await local.jobs.submit(importer, { key: 'a', input: null });
    expect(await readAfterCleanup(local)).toBe('text 2');
    await submit(local, render, 3);
    await local.clock.advance(days(2));

    expect(await readPage(local)).toBe('text 3');
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('renders the version that a row has already, also once more under a new key', async () => {
    const { render, documents } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });
    await local.tables.commit([{ put: documents, item: { id: 'memo', version: 7 } }]);

    await submit(local, render, 7);
    expect(await readAfterCleanup(local)).toBe('text 7');
    await local.jobs.submit(render, { key: 'again', input: { ...createEdit(7), text: 'new' } });
    await local.clock.advance(days(2));

    expect(await readPage(local)).toBe('new');
    expect(await listKeys(local.backend.bucket)).toHaveLength(2);
  });

  it('does not erase a job that its row names already, as after a restore of the jobs', async () => {
    const { render, documents } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });
    const item = { id: 'memo', version: 7, renderKey: 'memo:7' };
    await local.tables.commit([{ put: documents, item }]);

    await submit(local, render, 7);
    await local.clock.advance(days(2));

    expect(await readPage(local)).toBe('text 7');
  });

  it('keeps a document deleted if an old edit comes late, until a higher version', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });

    await submitSlowly(local, render, 2);
    await local.jobs.submit(render, { key: 'memo:3', input: { ...createEdit(3), text: null } });
    await local.runUntilIdle();
    await submit(local, render, 1);
    await local.clock.advance(days(2));

    expect(await readPage(local)).toBeUndefined();
    expect(await listKeys(local.backend.bucket)).toEqual([]);
    await submit(local, render, 4);
    expect(await readAfterCleanup(local)).toBe('text 4');
  });

  it('keeps the previous version if a render fails, and erases the render once it is cancelled', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });
    await submit(local, render, 1);
    await local.runUntilIdle();
    local.faults.crash({ at: 'write', when: 'after', times: 5 });

    await submit(local, render, 2);
    await local.clock.advance(days(1));
    expect(await local.jobs.get(render, 'memo:2')).toMatchObject({ status: 'failed' });
    await local.jobs.cancel(render, 'memo:2');

    expect(await readAfterCleanup(local)).toBe('text 1');
    expect(await local.jobs.get(render, 'memo:2')).toMatchObject({ status: 'erased' });
  });

  it.each([0, 1, 2])(
    'always has a link that opens while transactions are half visible, with seed %i',
    async (seed) => {
      const { render } = loadService();
      await using local = await startLocal({ jobs: [render], consumers: [tidy], seed });
      await submit(local, render, 1);
      await local.runUntilIdle();
      const seen = new Set<string | undefined>();

      for (const version of [2, 3, 4]) {
        local.faults.splitTransaction('complete', seconds(0.1));
        await submit(local, render, version);
        await local.clock.advance(seconds(4.95)); // almost all of the quiet time
        for (let reads = 0; reads < 40; reads++) {
          seen.add(await readPage(local));
          await local.clock.advance(seconds(reads < 30 ? 0.01 : 0.5));
        }
      }

      expect(local.triggeredFaults()).toHaveLength(3);
      expect([...seen]).toEqual(['text 1', 'text 2', 'text 3', 'text 4']);
      expect(await local.jobs.get(render, 'memo:3')).toMatchObject({ status: 'erased' });
    },
  );

  it('has a link that opens if its version is replaced and erased just after the read', async () => {
    const { render } = loadService();
    await using local = await startLocal({ jobs: [render], consumers: [tidy] });
    await submit(local, render, 1);
    await local.runUntilIdle();
    const { store } = local.backend;
    const read = store.read.bind(store);
    vi.spyOn(store, 'read').mockImplementationOnce(async (...args) => {
      const row = await read(...args);
      await submit(local, render, 2);
      await local.clock.advance(minutes(5));
      return row;
    });

    expect(await readPage(local)).toBe('text 1');
    expect(await local.jobs.get(render, 'memo:1')).toMatchObject({ status: 'erased' });
  });

  it('rightly warns that a retention deletes the current file', async () => {
    const { render } = loadService(['debounce:', `retention: ${days(1)}, $&`]);
    await using local = await startLocal({ jobs: [render] });

    await submit(local, render, 1);
    expect(await readAfterCleanup(local)).toBe('text 1');
    await local.clock.advance(days(2));

    expect(await listKeys(local.backend.bucket)).toEqual([]);
  });
});

it("a receipt's row names the promoted file, and the file of a crashed attempt is deleted", async () => {
  const { writeReceipt } = loadExample<{ writeReceipt: Job }>('write-receipt.ts');
  await using local = await startLocal({ jobs: [writeReceipt] });
  local.faults.crash({ at: 'write', when: 'after' });

  await local.jobs.submit(writeReceipt, { key: 'a', input: { orderId: 'a', cents: 900 } });
  await local.clock.advance(days(2));

  const fileKey = String(local.row('receipts', { orderId: 'a' })?.['fileKey']);
  expect(local.events(writeReceipt)).toMatchObject([{ data: { fileKey }, job: { generation: 2 } }]);
  expect(await listKeys(local.backend.bucket)).toEqual([fileKey]);
  expect(await text(local.jobs.getFile(writeReceipt, fileKey).open())).toBe('Paid: 900 cents');
});

describe('the test in "Export in pages"', () => {
  const packages = { 'node:stream/consumers': { text } };
  loadExample('export-orders.test.ts', { packages });

  it('fails if the steps put their pages into an array', async () => {
    let run = async () => {};
    const collect = (_: string, test: typeof run) => {
      run = test;
    };
    loadExample('export-orders.test.ts', {
      packages: { ...packages, vitest: { expect, vi, it: collect } },
      edits: [
        ['for (let page', 'const pages: string[] = []; $&'],
        ['return response.text();', 'return pages[pages.push(await response.text()) - 1];'],
        ['yield rows;', 'yield* pages.splice(0);'],
      ],
    });

    await expect(run()).rejects.toMatchObject({ actual: 'c\n' });
  });
});

describe('"Let another team read your events"', () => {
  it('shows an event as a subscribed queue receives it, with the keys of its files', async () => {
    const page = readFileSync('docs/guides/share-events.md', 'utf8');
    const shown = JSON.parse(/^```json\n(.*?)^```/ms.exec(page)?.[1] ?? '');
    const { render } = loadService();
    const search = defineConsumer({
      name: 'search',
      events: { 'render.succeeded': z.unknown() },
      handle: async (_, { retryLater }) => retryLater({ after: hours(1) }),
    });
    await using local = await startLocal({ jobs: [render], consumers: [search] });

    for (const version of [6, 7]) {
      await submit(local, render, version);
      await local.clock.advance(seconds(10));
    }

    const [, message] = local.queue(search).waiting();
    expect(JSON.parse(String(message?.body))).toEqual(shown);
    expect(
      await text(openExisting(local.backend.bucket, JSON.parse(shown.resultfiles).page.key)),
    ).toBe('text 7');
  });
});
