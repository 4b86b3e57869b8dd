import { describe, expect } from 'vitest';
import type { GroupId } from '../../../lib/core/ids.ts';
import type { OutgoingMessage, Sender } from '../../../lib/core/ports/sender.ts';
import { expectDeviations } from './deviations.ts';

/** An event as an EventBridge rule delivers it. */
interface ReceivedMessage {
  readonly detail: unknown;
  readonly detailType: string;
  readonly source: string;
}

/** A sender with one event bus. `arrived` waits for `count` events, then removes and returns all that have arrived. */
export interface BusFixture {
  readonly sender: Sender;
  readonly target: string;
  /** The size limit for an event's body, type and source together. */
  readonly maxBytes: number;
  arrived(count: number): Promise<readonly ReceivedMessage[]>;
}

/** The tests that a {@link Sender} must pass for an event bus, which neither orders nor deduplicates. */
export function busContract(
  name: string,
  open: () => Promise<BusFixture>,
  deviations: readonly string[] = [],
): void {
  const it = expectDeviations(deviations);
  describe(`the bus contract for ${name}`, () => {
    it('delivers each event unchanged, with its type and source', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [event('A'), event('B')]);

      expect(results).toEqual([{ kind: 'sent' }, { kind: 'sent' }]);
      expect(sortByDetail(await arrived(2))).toEqual([
        { detail: createDetail('A'), detailType: 'export.succeeded', source: '/lanekeeper/export' },
        { detail: createDetail('B'), detailType: 'export.succeeded', source: '/lanekeeper/export' },
      ]);
    });

    it('uses the source "lanekeeper" for an event without one', async () => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [
        { ...event('A'), body: '{"type":"export.failed"}' },
      ]);

      expect(results).toEqual([{ kind: 'sent' }]);
      expect(await arrived(1)).toEqual([
        { detail: { type: 'export.failed' }, detailType: 'export.failed', source: 'lanekeeper' },
      ]);
    });

    it('accepts ten events at once', async () => {
      const { sender, target, arrived } = await open();
      const groups = [...'ABCDEFGHIJ'];

      const results = await sender.send(target, groups.map(event));

      expect(results).toEqual(groups.map(() => ({ kind: 'sent' })));
      expect(sortByDetail(await arrived(groups.length)).map(({ detail }) => detail)).toEqual(
        groups.map(createDetail),
      );
    });

    it.each([
      ['not JSON', 'one two'],
      ['not an object', '["export.succeeded"]'],
      ['without a type', '{"source":"/lanekeeper/export"}'],
    ])('refuses a body that is %s, and sends the other events', async (_, body) => {
      const { sender, target, arrived } = await open();

      const results = await sender.send(target, [event('A'), { ...event('B'), body }, event('C')]);

      expect(results).toEqual([
        { kind: 'sent' },
        { kind: 'refused', reason: expect.stringContaining('"type"') },
        { kind: 'sent' },
      ]);
      expect(sortByDetail(await arrived(2)).map(({ detail }) => detail)).toEqual(
        ['A', 'C'].map(createDetail),
      );
    });

    it('refuses an event that is too large, and sends the others', async () => {
      const { sender, target, maxBytes, arrived } = await open();

      const results = await sender.send(target, [
        event('A'),
        createLargeMessage('B', maxBytes + 1),
        event('C'),
      ]);

      expect(results).toEqual([
        { kind: 'sent' },
        { kind: 'refused', reason: expect.stringMatching(`${maxBytes} .*${maxBytes + 1}`) },
        { kind: 'sent' },
      ]);
      expect(sortByDetail(await arrived(2)).map(({ detail }) => detail)).toEqual(
        ['A', 'C'].map(createDetail),
      );
    });

    it('splits events that together exceed one request', async () => {
      const { sender, target, maxBytes, arrived } = await open();
      const events = ['A', 'B', 'C'].map((group) =>
        createLargeMessage(group, Math.floor(maxBytes * 0.6)),
      );

      const results = await sender.send(target, events);

      expect(results).toEqual(events.map(() => ({ kind: 'sent' })));
      expect(await arrived(3)).toHaveLength(3);
    });

    it('reports an outage for every event if the target is unknown', async () => {
      const { sender } = await open();

      const results = await sender.send('nowhere', [event('A'), event('B')]);

      expect(results).toEqual([
        { kind: 'outage', reason: expect.stringContaining('"nowhere"') },
        { kind: 'outage', reason: expect.stringContaining('"nowhere"') },
      ]);
    });

    it.each([
      ['no event', []],
      ['eleven events', [...'ABCDEFGHIJK']],
      ['two events of one group', ['A', 'B', 'A']],
    ])('throws and sends nothing for a request with %s', async (_, groups) => {
      const { sender, target, arrived } = await open();

      await expect(sender.send(target, groups.map(event))).rejects.toMatchObject({
        code: 'request-invalid',
      });

      expect(await arrived(0)).toEqual([]);
    });
  });
}

const createDetail = (subject: string) => ({
  specversion: '1.0',
  type: 'export.succeeded',
  source: '/lanekeeper/export',
  subject,
  data: { rows: 3, name: 'Käthe' },
});

const event = (group: string): OutgoingMessage => ({
  id: `id-${group}`,
  groupId: group as GroupId,
  body: JSON.stringify(createDetail(group)),
});

/** Creates an event whose body, type and source together have this size. */
function createLargeMessage(group: string, bytes: number): OutgoingMessage {
  const named = Buffer.byteLength('export.succeeded/lanekeeper/export');
  const createBody = (data: string) => JSON.stringify({ ...createDetail(group), data });
  const padding = bytes - named - Buffer.byteLength(createBody(''));
  return { ...event(group), body: createBody('x'.repeat(padding)) };
}

/** A bus guarantees no order. */
const sortByDetail = (all: readonly ReceivedMessage[]): readonly ReceivedMessage[] =>
  all.toSorted((a, b) => JSON.stringify(a.detail).localeCompare(JSON.stringify(b.detail)));
