// Runs "Debounce a burst of updates", and the changelog's upgrade step for users of the recipe with a table.

import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import {
  type Backend,
  days,
  defineJob,
  defineTable,
  hours,
  type Job,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, loadExample, serve } from './examples.ts';

const loadJob = (...edits: readonly Edit[]) =>
  loadExample<{ indexProduct: Job }>('index-product.ts', { edits }).indexProduct;

/** Starts the guide's service, with a search index that refuses the versions in `refused`. */
async function startService(...edits: readonly Edit[]) {
  const job = loadJob(...edits);
  const local = await startLocal({ jobs: [job] });
  const indexed: { id: string; version: number; title: string | null }[] = [];
  const refused = new Set<number>();
  serve(async (_, init) => {
    const product = JSON.parse(String(init?.body));
    if (refused.has(product.version)) return new Response('', { status: 400 });
    indexed.push(product);
    return Response.json({ id: product.id });
  });
  const webhook = loadWebhook(local.backend, edits);
  return {
    local,
    job,
    indexed,
    refused,
    async send(...versions: readonly number[]) {
      for (const version of versions) await webhook({ id: 'p7', version, title: 'Lamp' });
    },
    webhook,
    listVersions: () => indexed.map(({ version }) => version),
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

function loadWebhook(backend: Backend, edits: readonly Edit[]) {
  type Webhook = { submitUpdate(body: unknown): Promise<void> };
  return loadExample<Webhook>('product-webhook.ts', { backend, edits }).submitUpdate;
}

describe('the test in "Debounce a burst of updates"', () => {
  loadExample('index-product.test.ts', { packages: { 'lanekeeper/aws': { onAws } } });
});

describe('"Debounce a burst of updates"', () => {
  it('indexes 40 shuffled and repeated updates once, after the quiet time', async () => {
    await using service = await startService();
    const { local, job, send, listVersions } = service;

    await send(...Array.from({ length: 80 }, (_, n) => ((n * 7) % 40) + 1));
    await local.clock.advance(seconds(29));
    expect(listVersions()).toEqual([]);
    await local.clock.advance(seconds(2));

    expect(listVersions()).toEqual([40]);
    expect(local.events(job)).toHaveLength(1);
    expect(await local.jobs.get(job, 'p7:39')).toMatchObject({ status: 'superseded', by: 'p7:40' });
    await expect(local.jobs.readInput(job, 'p7:39')).rejects.toMatchObject({ code: 'job-erased' });
  });

  it('indexes a steady stream after maxWait', async () => {
    await using service = await startService();

    for (let version = 1; version <= 16; version++) {
      await service.send(version);
      await service.local.clock.advance(seconds(19));
    }

    expect(service.listVersions()).toEqual([16]);
  });

  it('keeps a product deleted if an update arrives weeks late', async () => {
    await using service = await startService();

    await service.webhook({ id: 'p7', version: 3, title: null });
    await service.local.clock.advance(days(14));
    await service.send(2);
    await service.local.runUntilIdle();

    expect(service.indexed).toEqual([{ id: 'p7', version: 3, title: null }]);
  });

  it("forgets a version once its job's retention is over", async () => {
    await using service = await startService(['debounce:', `retention: ${days(1)}, $&`]);

    await service.send(3);
    await service.local.clock.advance(days(3));
    await service.send(2);
    await service.local.runUntilIdle();

    expect(service.listVersions()).toEqual([3, 2]);
  });

  it('lets the later jobs of a wider group wait during the quiet time', async () => {
    await using service = await startService(['debounce:', "group: () => 'merchant', $&"]);
    const { local, job, send, webhook, indexed } = service;

    await send(2);
    await webhook({ id: 'p8', version: 1, title: 'Desk' });
    await local.clock.advance(seconds(20));
    await send(1); // starts the quiet time of p7 again
    await local.clock.advance(seconds(20));

    expect(await local.jobs.get(job, 'p8:1')).toMatchObject({ status: 'waiting', reason: 'group' });
    await local.runUntilIdle();
    expect(indexed.map(({ id }) => id)).toEqual(['p7', 'p8']);
  });

  it('retries a failed job only until a newer job has started', async () => {
    await using service = await startService();
    const { local, job, send, refused, listVersions } = service;
    async function failWith(...versions: readonly number[]) {
      refused.add(Math.max(...versions));
      await send(...versions);
      await local.runUntilIdle();
      refused.clear();
    }

    await failWith(1, 2);
    expect(listVersions()).toEqual([]);
    await local.jobs.retry(job, 'p7:2');
    await local.runUntilIdle();
    await failWith(3);
    await send(4);
    await local.runUntilIdle();
    await local.jobs.retry(job, 'p7:3');
    await local.runUntilIdle();

    expect(listVersions()).toEqual([2, 4]);
    expect(await local.jobs.get(job, 'p7:3')).toMatchObject({
      failure: { code: 'job-superseded' },
    });
    expect(await local.jobs.cancel(job, 'p7:3')).toMatchObject({ status: 'cancelled' });
  });

  const newDebounceKey: Edit = ['key: ({ id }) => id', "key: ({ id }) => 'v2-' + id"];
  const newJobKey: Edit = ['key: `', 'key: `v2-'];

  it.each([
    ['indexes restarted versions with both prefixes', [newDebounceKey, newJobKey], [1, 9, 1]],
    ['against the advice: misses them with only a new debounce key', [newDebounceKey], [1, 9]],
    ['against the advice: misses them with only a new job key', [newJobKey], [1, 9]],
  ])('%s', async (_, edits, versions) => {
    await using service = await startService();
    const { local, send } = service;
    for (const version of [1, 9]) {
      await send(version);
      await local.runUntilIdle();
    }

    await loadWebhook(local.backend, edits)({ id: 'p7', version: 1, title: 'Lamp' });
    await local.runUntilIdle();

    expect(service.listVersions()).toEqual(versions);
  });
});

describe('upgrade step 28', () => {
  it('indexes the last save of each document, whichever job it was submitted to', async () => {
    const input = z.object({ documentId: z.string() });
    const item = input.extend({ key: z.string() });
    const lastSaves = defineTable({ name: 'last-saves', item, partitionKey: 'documentId' });
    const documents = new Map<string, string>();
    const indexed = new Map<string, string | undefined>();
    const index = ({ documentId }: z.infer<typeof input>) =>
      void indexed.set(documentId, documents.get(documentId));
    const recipe = defineJob({
      name: 'index-document',
      input,
      uses: [lastSaves],
      async run(job) {
        await job.commit('note', [{ put: lastSaves, item: { ...job.input, key: job.key } }]);
        await job.sleep('quiet', minutes(1));
        const last = await job.step('look', () => job.tables.get(lastSaves, job.input));
        if (last?.key === job.key) await job.step('index', () => index(job.input));
      },
    });
    const debounced = defineJob({
      name: 'index-latest',
      input,
      debounce: { key: ({ documentId }) => documentId, quiet: seconds(5), maxWait: minutes(5) },
      run: async (job) => index(job.input),
    });
    await using local = await startLocal({ jobs: [recipe, debounced] });
    const saves: [Job, string, string][] = [
      [recipe, 'memo', 'old job only'],
      [recipe, 'novel', 'first draft'],
      [debounced, 'novel', 'new job, before the old one wakes'],
      [debounced, 'poem', 'first draft'],
      [recipe, 'poem', 'from a submitter that is deployed late'],
    ];

    for (const [job, documentId, text] of saves) {
      documents.set(documentId, text);
      await local.jobs.submit(job, { key: `${documentId}: ${text}`, input: { documentId } });
      await local.clock.advance(seconds(10));
    }
    await local.clock.advance(hours(1));

    expect(indexed).toEqual(documents);
  });
});
