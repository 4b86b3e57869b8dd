import { describe, expect } from 'vitest';
import type { GroupId } from '../../../lib/core/ids.ts';
import type { OutgoingMessage, Sender } from '../../../lib/core/ports/sender.ts';
import { seconds } from '../../../lib/core/time.ts';
import { expectDeviations } from './deviations.ts';

interface ReceivedMessage {
  readonly body: string;
  readonly group: string;
  readonly attributes: Readonly<Record<string, string>>;
}

/**
 * A sender with one empty target. `arrived` waits for `count` messages, then removes and returns all that have
 * arrived, in order per group.
 */
export interface SenderFixture {
  readonly sender: Sender;
  readonly target: string;
  /** The size limit for a message. */
  readonly maxBytes: number;
  arrived(count: number): Promise<readonly ReceivedMessage[]>;
}

/** The tests that every {@link Sender} must pass for FIFO targets. `open` creates a new target each time. */
export function senderContract(
  name: string,
  open: () => Promise<SenderFixture>,
  deviations: readonly string[] = [],
): void {
  const it = expectDeviations(deviations);
  describe(`the sender contract for ${name}`, () => {
    it('delivers the body, group and attributes of each message, and returns a result for each', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [
        { ...createMessage('A1'), attributes: { trace: 'abc' } },
        createMessage('B1'),
      ]);

      expect(results).toEqual([{ kind: 'sent' }, { kind: 'sent' }]);
      expect(sortByBody(await arrived(2))).toEqual([
        { body: 'A1', group: 'A', attributes: { trace: 'abc' } },
        { body: 'B1', group: 'B', attributes: {} },
      ]);
    });

    it('delivers only one of an early message and its later copy', async () => {
      const { sender, target, arrived } = await open();

      const early = await sender.send(target, [{ ...createMessage('A1'), isEarly: true }]);
      await sender.send(target, [createMessage('A1')]);

      expect(early).toEqual([{ kind: 'sent' }]);
      expect((await arrived(1)).map(({ body }) => body)).toEqual(['A1']);
    });

    it('refuses a message with a delay, and sends the others', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [
        { ...createMessage('A1'), delay: seconds(1) },
        createMessage('B1'),
      ]);

      expect(results).toEqual([
        { kind: 'refused', reason: expect.stringContaining('must be a standard queue') },
        { kind: 'sent' },
      ]);
      expect((await arrived(1)).map(({ body }) => body)).toEqual(['B1']);
    });

    it('accepts ten messages at once', async () => {
      const { sender, target, arrived } = await open();
      const names = [...'ABCDEFGHIJ'].map((group) => `${group}1`);

      const results = await sender.send(target, names.map(createMessage));

      expect(results).toEqual(names.map(() => ({ kind: 'sent' })));
      expect(sortByBody(await arrived(names.length)).map(({ body }) => body)).toEqual(names);
    });

    it('keeps the order of a group from one request to the next', async () => {
      const { sender, target, arrived } = await open();

      for (const name of ['A1', 'A2', 'A3']) await sender.send(target, [createMessage(name)]);

      expect((await arrived(3)).map(({ body }) => body)).toEqual(['A1', 'A2', 'A3']);
    });

    it('reports a duplicate as sent but delivers it once, even after the first was deleted', async () => {
      const { sender, target, arrived } = await open();
      await sender.send(target, [createMessage('A1')]);
      const first = await arrived(1);

      const results = await sender.send(target, [createMessage('A1')]);

      expect(results).toEqual([{ kind: 'sent' }]);
      expect(first).toHaveLength(1);
      expect(await arrived(0)).toEqual([]);
    });

    it('delivers the same body again with another deduplication id', async () => {
      const { sender, target, arrived } = await open();

      await sender.send(target, [createMessage('A1')]);
      await sender.send(target, [{ ...createMessage('A1'), id: 'fresh' }]);

      expect((await arrived(2)).map(({ body }) => body)).toEqual(['A1', 'A1']);
    });

    it('refuses a message that is too large, and sends the others', async () => {
      const { sender, target, maxBytes, arrived } = await open();

      const results = await sender.send(target, [
        createMessage('A1'),
        createLargeMessage('B1', maxBytes + 1),
        createMessage('C1'),
      ]);

      expect(results).toEqual([
        { kind: 'sent' },
        { kind: 'refused', reason: expect.stringMatching(`${maxBytes} .*${maxBytes + 1}`) },
        { kind: 'sent' },
      ]);
      expect(sortByBody(await arrived(2)).map(({ body }) => body)).toEqual(['A1', 'C1']);
    });

    it('counts the name, type and value of an attribute towards the size', async () => {
      const { sender, target, maxBytes, arrived } = await open();
      const attributes = { trace: 'abc' };
      const own = 'trace'.length + 'String'.length + 'abc'.length;

      const results = await sender.send(target, [
        { ...createLargeMessage('A1', maxBytes - own), attributes },
        { ...createLargeMessage('B1', maxBytes - own + 1), attributes },
      ]);

      expect(results.map(({ kind }) => kind)).toEqual(['sent', 'refused']);
      expect((await arrived(1)).map(({ group }) => group)).toEqual(['A']);
    });

    it('splits messages of the maximum size into several requests', async () => {
      const { sender, target, maxBytes, arrived } = await open();
      const messages = [
        createLargeMessage('A1', maxBytes),
        createMessage('B1'),
        createLargeMessage('C1', maxBytes),
        createMessage('D1'),
      ];

      const results = await sender.send(target, messages);

      expect(results).toEqual(messages.map(() => ({ kind: 'sent' })));
      expect(sortByBody(await arrived(4)).map(({ body }) => body.length)).toEqual([
        maxBytes,
        2,
        maxBytes,
        2,
      ]);
    });

    it('reports an outage for every message if the target is unknown', async () => {
      const { sender } = await open();

      const results = await sender.send('nowhere', [createMessage('A1'), createMessage('B1')]);

      expect(results).toEqual([
        { kind: 'outage', reason: expect.stringContaining('"nowhere"') },
        { kind: 'outage', reason: expect.stringContaining('"nowhere"') },
      ]);
    });

    it('reports an outage instead of sending after the scope has closed', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [createMessage('A1'), createMessage('B1')], {
        isOpen: () => false,
      });

      expect(results.map(({ kind }) => kind)).toEqual(['outage', 'outage']);
      expect(await arrived(0)).toEqual([]);
      expect(await sender.send(target, [createMessage('A1')], { isOpen: () => true })).toEqual([
        { kind: 'sent' },
      ]);
    });

    it.each([
      ['no message', []],
      ['eleven messages', [...'ABCDEFGHIJK']],
      ['two messages of one group', ['A1', 'B1', 'A2']],
    ])('throws and sends nothing for a request with %s', async (_, names) => {
      const { sender, target, arrived } = await open();

      await expect(sender.send(target, names.map(createMessage))).rejects.toMatchObject({
        code: 'request-invalid',
      });

      expect(await arrived(0)).toEqual([]);
    });
  });
}

/** The first letter of the name is the message's group. */
export const createMessage = (name: string): OutgoingMessage => ({
  id: `id-${name}`,
  groupId: name.charAt(0) as GroupId,
  body: name,
});

const createLargeMessage = (name: string, bytes: number): OutgoingMessage => ({
  ...createMessage(name),
  body: name.padEnd(bytes, 'x'),
});

/** Different groups can arrive in any order. */
const sortByBody = (all: readonly ReceivedMessage[]): readonly ReceivedMessage[] =>
  all.toSorted((a, b) => a.body.localeCompare(b.body));
