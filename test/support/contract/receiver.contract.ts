import { describe, expect } from 'vitest';
import type { ReceiveRequest, Receiver } from '../../../lib/core/ports/receiver.ts';
import { type Duration, minutes, seconds, zero } from '../../../lib/core/time.ts';
import { expectDeviations } from './deviations.ts';

interface ReceiverFixture {
  readonly receiver: Receiver;
  pass(duration: Duration): Promise<unknown>;
}

/** The tests that every {@link Receiver} must pass. `open` creates a FIFO queue with these messages in the group `A`. */
export function receiverContract(
  name: string,
  open: (bodies: readonly string[]) => Promise<ReceiverFixture>,
  deviations: readonly string[] = [],
): void {
  const it = expectDeviations(deviations);
  describe(`the receiver contract for ${name}`, () => {
    it('returns messages in order and in the format of Lambda, up to the limit', async () => {
      const { receiver } = await open(['A1', 'A2', 'A3']);
      const fields = {
        eventSourceARN: receiver.arn,
        attributes: { MessageGroupId: 'A', ApproximateReceiveCount: '1' },
      };

      expect(await receive(receiver, { limit: 2 })).toMatchObject([
        { ...fields, body: 'A1' },
        { ...fields, body: 'A2' },
      ]);
      expect(await receive(receiver)).toEqual([]);
    });

    it('hides messages for the time of the request, and redelivers those that were not deleted', async () => {
      const { receiver, pass } = await open(['A1', 'A2']);
      const handles = await receiveHandles(receiver, { limit: 1 });
      expect(await receiver.delete(handles)).toEqual(['done']);
      await receive(receiver, { visibilityTimeout: seconds(1) });
      await pass(seconds(2.5));

      expect(await receive(receiver)).toMatchObject([{ body: 'A2' }]);
    });

    it('returns the same messages for a repeated receive', async () => {
      const { receiver } = await open(['A1']);
      const [first] = await receive(receiver, { attemptId: 'same' });

      // SQS may return new receipt handles, although its API reference promises the same ones.
      expect(await receive(receiver, { attemptId: 'same' })).toMatchObject([
        { messageId: first?.messageId, body: 'A1' },
      ]);
    });

    it('keeps an expired message behind a hidden one of its group', async () => {
      const { receiver, pass } = await open(['A1', 'A2']);
      const [head = '', next = ''] = await receiveHandles(receiver);
      const results = await receiver.changeVisibility([
        { receiptHandle: head, timeout: minutes(3) },
        { receiptHandle: next, timeout: seconds(1) },
      ]);
      expect(results).toEqual(['done', 'done']);

      // A queue may notice late that a message has expired, so one empty receive proves little.
      for (let round = 0; round < 4; round++) {
        await pass(seconds(2.5));
        expect(await receive(receiver)).toEqual([]);
      }
      await receiver.delete([head]);
      // LocalStack releases the next message at its next check for expired ones, which runs once a second.
      await pass(seconds(2.5));
      expect(await receive(receiver)).toMatchObject([{ body: 'A2' }]);
    });

    it('reports an unknown receipt handle as lost', async () => {
      const { receiver } = await open(['A1']);
      const handles = ['made-up', ...(await receiveHandles(receiver))];
      const changes = handles.map((receiptHandle) => ({ receiptHandle, timeout: minutes(1) }));

      expect(await receiver.changeVisibility(changes)).toEqual(['lost', 'done']);
      expect(await receiver.delete(handles)).toEqual(['lost', 'done']);
    });
  });
}

function receive(receiver: Receiver, request: Partial<ReceiveRequest> = {}) {
  const defaults = { limit: 10, visibilityTimeout: minutes(3), waitTime: zero };
  return receiver.receive({ ...defaults, attemptId: crypto.randomUUID(), ...request });
}

async function receiveHandles(receiver: Receiver, request?: Partial<ReceiveRequest>) {
  return (await receive(receiver, request)).map(({ receiptHandle }) => receiptHandle);
}
