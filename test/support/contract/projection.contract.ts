import { describe, expect, it } from 'vitest';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { deltaProjection, snapshotProjection } from '../../../lib/index.ts';
import { SeededRandom } from '../../../lib/local/seeded-random.ts';
import { applyProjection } from '../../../lib/queues/consumers/process-event.ts';
import { getProjectionDefinition } from '../../../lib/queues/consumers/projection.ts';
import { copyJob, createCopyJobRow, getEnvelopes, storeJobs } from '../copy-job.ts';
import type { StoreFixture } from './store.contract.ts';

/** Checks that the conditional writes of projections work on a store. */
export function projectionContract(name: string, open: () => Promise<StoreFixture>): void {
  let testCount = 0;
  const setUp = async () => {
    const { store, prefix } = await open();
    testCount += 1;
    const pk = `${prefix}-${testCount}`;
    const key = { pk, sk: 'row' };
    const kinds: string[] = [];
    const observe = ({ kind }: { readonly kind: string }) => void kinds.push(kind);
    const backend = {
      store,
      clock: systemClock,
      random: new SeededRandom(testCount, systemClock),
      observe,
    };
    const snapshot = snapshotProjection({
      events: copyJob,
      name: pk,
      table: 'own',
      change: ({ id, sequence }) =>
        sequence === 5 ? { kind: 'remove', key } : { kind: 'put', key, fields: { id } },
    });
    const sum = deltaProjection({
      events: copyJob,
      name: pk,
      table: 'own',
      change: (event) =>
        event.type === 'copy.succeeded'
          ? { kind: 'add', key, add: { worth: event.data.worth } }
          : { kind: 'skip' },
      onGap: 'fill',
    });
    const feed = async (projection: typeof snapshot, ...events: readonly Envelope[]) => {
      const results: string[] = [];
      for (const event of events)
        results.push(
          (await applyProjection({ backend }, getProjectionDefinition(projection), event)).kind,
        );
      return results;
    };
    return { backend, pk, kinds, shelf: snapshot, sum, feed, row: () => store.read('own', key) };
  };

  describe(`the projection contract for ${name}`, () => {
    it('keeps the newest version and incarnation of a job, and detects duplicate and stale events', async () => {
      const { pk, shelf: snapshot, feed, row } = await setUp();
      const [one, two] = getEnvelopes(createCopyJobRow(pk)) as [Envelope, Envelope];
      const [recreated] = getEnvelopes(createCopyJobRow(pk, { incarnation: '01B' })) as [Envelope];

      expect(await feed(snapshot, two, two, one)).toEqual(['applied', 'duplicate', 'stale']);
      expect(await row()).toMatchObject({ id: two.id });
      expect(await feed(snapshot, recreated, two)).toEqual(['applied', 'stale']);
      expect(await row()).toMatchObject({ id: recreated.id });
    });

    it('replaces a tombstone only for a newer event', async () => {
      const { pk, shelf: snapshot, feed, row } = await setUp();
      const all = getEnvelopes(createCopyJobRow(pk));
      const [one, five, six] = [0, 4, 5].map((i) => all[i]) as [Envelope, Envelope, Envelope];

      expect(await feed(snapshot, five, one)).toEqual(['applied', 'stale']);
      expect(await row()).toMatchObject({ _removed: true });
      expect(await feed(snapshot, six)).toEqual(['applied']);
      expect(await row()).not.toHaveProperty('_removed');
    });

    it('rejects a second job with the same key', async () => {
      const { pk, shelf: snapshot, feed } = await setUp();
      const [one] = getEnvelopes(createCopyJobRow(pk)) as [Envelope];
      const [other] = getEnvelopes(createCopyJobRow(`${pk}-other`)) as [Envelope];
      await feed(snapshot, one);

      await expect(feed(snapshot, other)).rejects.toMatchObject({ code: 'projection-key-shared' });
    });

    it("adds each event once and in order, and fills gaps from the job's row", async () => {
      const { backend, pk, kinds, sum, feed, row } = await setUp();
      const job = createCopyJobRow(pk);
      await storeJobs(backend, job);
      const all = getEnvelopes(job);
      const [one, two, four] = [0, 1, 3].map((i) => all[i]) as [Envelope, Envelope, Envelope];

      expect(await feed(sum, one, one, four, two)).toEqual([
        'applied',
        'duplicate',
        'applied',
        'duplicate',
      ]);
      expect(await row()).toMatchObject({ worth: 15 });
      expect(kinds).toEqual(['gap-seen', 'gap-filled']);
    });

    it('adds each event once when several workers receive the same events', async () => {
      const { backend, pk, sum, feed, row } = await setUp();
      const job = createCopyJobRow(pk);
      await storeJobs(backend, job);
      const all = getEnvelopes(job);

      await Promise.all([feed(sum, ...all), feed(sum, ...all.toReversed()), feed(sum, ...all)]);

      expect(await row()).toMatchObject({ worth: 63 });
    });
  });
}
