import { describe, expect } from 'vitest';
import type { Visibility } from '../../../lib/core/ports/visibility.ts';
import { type Duration, hours, minutes, seconds, zero } from '../../../lib/core/time.ts';
import { expectDeviations } from './deviations.ts';

interface ReceivedMessage {
  readonly body: string;
  readonly handle: string;
}

/** An empty FIFO queue with a visibility timeout of several minutes. */
export interface VisibilityFixture {
  readonly visibility: Visibility;
  /** The queue's ARN. */
  readonly queue: string;
  /** Sends messages; the first letter of a name is its group. */
  send(names: readonly string[]): Promise<void>;
  /** Receives up to ten messages. */
  receive(): Promise<readonly ReceivedMessage[]>;
  delete(handle: string): Promise<void>;
  wait(duration: Duration): Promise<void>;
}

/** The tests that every {@link Visibility} must pass. `open` creates a new queue each time. */
export function visibilityContract(
  name: string,
  open: () => Promise<VisibilityFixture>,
  deviations: readonly string[] = [],
): void {
  const it = expectDeviations(deviations);
  describe(`the visibility contract for ${name}`, () => {
    it('redelivers a message at once after a timeout of zero', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1']);
      const [first] = await fixture.receive();

      const results = await visibility.changeVisibility(queue, [createChange(first, zero)]);

      expect(results).toEqual(['hidden']);
      expect(bodies(await fixture.receive())).toEqual(['A1']);
    });

    it('redelivers the first message of a group without the hidden ones behind it', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1', 'A2']);
      const [head] = await fixture.receive();

      await visibility.changeVisibility(queue, [createChange(head, zero)]);

      expect(bodies(await fixture.receive())).toEqual(['A1']);
      expect(bodies(await fixture.receive())).toEqual([]);
    });

    it('delivers nothing of a group while its first message is hidden', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1', 'A2', 'A3']);
      const [head, ...rest] = await fixture.receive();

      const results = await visibility.changeVisibility(queue, [
        createChange(head, minutes(10)),
        ...rest.map((message) => createChange(message, zero)),
      ]);

      expect(results).toEqual(['hidden', 'hidden', 'hidden']);
      expect(bodies(await fixture.receive())).toEqual([]);
    });

    it('lets no message overtake one that is retried before it, and is hidden again', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1', 'A2']);
      const [head, laterMessage] = await fixture.receive();
      await visibility.changeVisibility(queue, [
        { ...createChange(head, zero), groupId: 'A' },
        { ...createChange(laterMessage, seconds(2)), groupId: 'A' },
      ]);
      expect(bodies(await fixture.receive())[0]).toBe('A1');

      await fixture.wait(seconds(4));

      expect(bodies(await fixture.receive())).toEqual([]);
    });

    it('reports invalid and valid receipt handles in the order of the request', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1', 'B1']);
      const received = await fixture.receive();
      const kept = received.find(({ body }) => body === 'A1');
      const gone = received.find(({ body }) => body === 'B1');
      await fixture.delete(gone?.handle ?? '');

      const results = await visibility.changeVisibility(queue, [
        createChange(gone, zero),
        createChange(kept, zero),
        { receiptHandle: 'made-up', timeout: zero },
      ]);

      expect(results).toEqual(['lost', 'hidden', 'lost']);
      expect(bodies(await fixture.receive())).toEqual(['A1']);
    });

    it('accepts only the receipt handle of the last receive', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1']);
      const [before] = await fixture.receive();
      await visibility.changeVisibility(queue, [createChange(before, zero)]);
      await fixture.receive();

      const results = await visibility.changeVisibility(queue, [createChange(before, zero)]);

      expect(results).toEqual(['lost']);
      expect(bodies(await fixture.receive())).toEqual([]);
    });

    it('refuses a timeout above 12 hours, and keeps the old one', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1']);
      const [first] = await fixture.receive();

      const tooLong = await visibility.changeVisibility(queue, [createChange(first, hours(13))]);
      const blocked = await fixture.receive();
      const again = await visibility.changeVisibility(queue, [createChange(first, seconds(0))]);

      expect(tooLong).toEqual(['lost']);
      expect(blocked).toEqual([]);
      expect(again).toEqual(['hidden']);
    });

    it('changes nothing for an unknown queue, and says so', async () => {
      const { visibility, queue, ...fixture } = await open();
      await fixture.send(['A1']);
      const [first] = await fixture.receive();

      const results = await visibility
        .changeVisibility(`${queue.replace(/\.fifo$/, '')}-other.fifo`, [createChange(first, zero)])
        .catch(() => ['threw']);

      expect(results).toHaveLength(1);
      expect(results).not.toContain('hidden');
      expect(await fixture.receive()).toEqual([]);
    });
  });
}

const createChange = (received: ReceivedMessage | undefined, duration: typeof zero) => ({
  receiptHandle: received?.handle ?? 'nothing was received',
  timeout: duration,
});

const bodies = (received: readonly ReceivedMessage[]): readonly string[] =>
  received.map(({ body }) => body);
