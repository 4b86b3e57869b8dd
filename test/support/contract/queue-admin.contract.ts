import { describe, expect, it } from 'vitest';
import type { QueueAdmin } from '../../../lib/core/ports/queue-admin.ts';

interface QueueAdminFixture {
  readonly admin: QueueAdmin;
  /** The name of a FIFO queue that has a dead-letter queue. */
  readonly name: string;
  /** Lets a function read the queue. Only tests of mappings call it. */
  addMapping(): Promise<unknown>;
}

/** The tests that every {@link QueueAdmin} must pass. `open` sends these bodies, whose first letter is their group. */
export function queueAdminContract(
  title: string,
  open: (bodies: readonly string[]) => Promise<QueueAdminFixture>,
): void {
  describe(`the admin contract for ${title}`, () => {
    it('finds a queue by its name or its ARN, and names its dead-letter queue', async () => {
      const { admin, name } = await open([]);
      const description = await admin.describe(name);

      expect(description.arn.split(':').at(-1)).toBe(name);
      expect(await admin.describe(description.arn)).toEqual(description);
      expect(await admin.describe(description.deadLetterQueue ?? '')).toEqual({
        arn: description.deadLetterQueue,
        waiting: 0,
        inFlight: 0,
        deadLetterQueue: undefined,
      });
    });

    it('throws for a queue that does not exist', async () => {
      const { admin } = await open([]);

      await expect(admin.describe('missing')).rejects.toMatchObject({ code: 'queue-unknown' });
    });

    it('receives up to ten messages in order, and counts them as in flight', async () => {
      const bodies = Array.from({ length: 12 }, (_, i) => `A${i}`);
      const { admin, name } = await open(bodies);

      const records = await admin.receive(name);

      expect(records.map(({ body }) => body)).toEqual(bodies.slice(0, 10));
      expect(records[0]?.attributes).toMatchObject({
        MessageGroupId: 'A',
        SentTimestamp: expect.stringMatching(/^\d+$/),
      });
      expect(await admin.describe(name)).toMatchObject({ waiting: 2, inFlight: 10 });
    });

    it('delivers a message again once it is visible, unless it was deleted', async () => {
      const { admin, name } = await open([...'ABCDEFGHIJKL']);
      const [deleted, ...kept] = [...(await admin.receive(name)), ...(await admin.receive(name))];

      await admin.delete(name, deleted?.receiptHandle ?? '');
      await admin.makeVisible(name, ['made-up', ...kept.map(({ receiptHandle }) => receiptHandle)]);

      expect(await admin.describe(name)).toMatchObject({ waiting: 11, inFlight: 0 });
    });

    it('disables and enables the mapping of a queue', async () => {
      const { admin, name, addMapping } = await open([]);
      const { arn, deadLetterQueue = '' } = await admin.describe(name);
      await addMapping();
      const [{ id = '' } = {}] = await admin.listMappings(arn);
      const waitFor = (state: string) =>
        expect.poll(() => admin.listMappings(arn), { timeout: 100_000 }).toMatchObject([{ state }]);

      await waitFor('Enabled');
      await admin.setMappingEnabled(id, false);
      await waitFor('Disabled');
      expect(await admin.listDisabledQueues()).toContain(arn);
      await admin.setMappingEnabled(id, true);
      await waitFor('Enabled');
      expect(await admin.listDisabledQueues()).not.toContain(arn);
      expect(await admin.listMappings(deadLetterQueue)).toEqual([]);
    });
  });
}
