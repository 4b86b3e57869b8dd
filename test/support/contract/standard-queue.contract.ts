import { describe, expect, it } from 'vitest';
import type { Sender } from '../../../lib/core/ports/sender.ts';
import { milliseconds, minutes, seconds } from '../../../lib/core/time.ts';
import { createMessage } from './sender.contract.ts';

/** A sender with an empty standard queue. `arrived` waits for `count` messages, and takes all that are visible. */
export interface StandardQueueFixture {
  readonly sender: Sender;
  readonly target: string;
  arrived(count: number): Promise<readonly string[]>;
}

/** The tests that every {@link Sender} must pass for a standard queue. `open` creates a new queue each time. */
export function standardQueueContract(
  name: string,
  open: () => Promise<StandardQueueFixture>,
): void {
  describe(`the standard queue contract for ${name}`, () => {
    it('hides each message until its own delay is over', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [
        { ...createMessage('A1'), delay: minutes(15) },
        { ...createMessage('B1'), delay: seconds(1) },
        { ...createMessage('C1'), delay: seconds(0) },
      ]);

      expect(results.map(({ kind }) => kind)).toEqual(['sent', 'sent', 'sent']);
      expect((await arrived(2)).toSorted()).toEqual(['B1', 'C1']);
    });

    it.each([
      [{ delay: seconds(901) }, 'from 0 to 900, got 901'],
      [{ delay: milliseconds(1_500) }, 'whole seconds'],
      [{ isEarly: true as const }, 'must be a FIFO queue or a FIFO topic'],
    ])('refuses a message with %j, and sends the others', async (timing, reason) => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [
        { ...createMessage('A1'), ...timing },
        createMessage('B1'),
      ]);

      expect(results).toEqual([
        { kind: 'refused', reason: expect.stringContaining(reason) },
        { kind: 'sent' },
      ]);
      expect(await arrived(1)).toEqual(['B1']);
    });

    it('counts the visible messages, but not delayed ones', async () => {
      const { sender, target } = await open();
      expect(await sender.countMessages(target)).toBe(0);

      await sender.send(target, [
        createMessage('A1'),
        createMessage('B1'),
        { ...createMessage('C1'), delay: minutes(15) },
      ]);

      // SQS takes up to a minute to get the number right (API reference, GetQueueAttributes).
      await expect.poll(() => sender.countMessages(target), { timeout: 90_000 }).toBe(2);
    });

    it('has no count for an unknown target', async () => {
      const { sender } = await open();

      expect(await sender.countMessages('nowhere')).toBeUndefined();
    });
  });
}
