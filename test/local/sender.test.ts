import { describe, expect, it } from 'vitest';
import type { GroupId } from '../../lib/core/ids.ts';
import { sizeLimits } from '../../lib/core/resources/timeouts-and-sizes.ts';
import { addDuration, milliseconds, minutes, seconds } from '../../lib/core/time.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { MemoryQueue } from '../../lib/local/sqs/fifo-queue.ts';
import { createMemorySender, MemoryTopic } from '../../lib/local/sqs/sender.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { createMessage, senderContract } from '../support/contract/sender.contract.ts';
import { standardQueueContract } from '../support/contract/standard-queue.contract.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceSync, createQueue, drainQueue, messageNamed } from './queues.ts';

function createSender(kind: 'queue' | 'topic') {
  const clock = new VirtualClock(testTime(0));
  const random = new SeededRandom(1, clock);
  const queue = new MemoryQueue({
    name: 'events.fifo',
    clock,
    random,
    visibilityTimeout: minutes(1),
  });
  const target = kind === 'queue' ? queue : new MemoryTopic(clock, [queue]);
  const sender = createMemorySender(new Map([['events', target]]));
  return { sender, queue };
}

async function openContractTarget(kind: 'queue' | 'topic') {
  const { sender, queue } = createSender(kind);
  return {
    sender,
    target: 'events',
    maxBytes: kind === 'queue' ? sizeLimits.sqsMessage : sizeLimits.snsMessage,
    arrived: async () => drainQueue(queue),
  };
}

senderContract('a queue in memory', () => openContractTarget('queue'));
senderContract('a topic in memory', () => openContractTarget('topic'));

standardQueueContract('a queue in memory', async () => {
  const { queue, clock, bodies } = createQueue({ name: 'wake-ups' });
  return {
    sender: createMemorySender(new Map([['wake-ups', queue]])),
    target: 'wake-ups',
    async arrived() {
      advanceSync(clock, seconds(1));
      return bodies();
    },
  };
});

describe('the length of a target', () => {
  it('includes messages behind one in flight, and that one again when it is visible', async () => {
    const { queue, clock, send, receive } = createQueue();
    const sender = createMemorySender(new Map([['jobs', queue]]));
    send('A1', 'A2', 'A3');

    receive(1);
    const whileHidden = await sender.countMessages('jobs');
    advanceSync(clock, minutes(1));

    expect([whileHidden, await sender.countMessages('jobs')]).toEqual([2, 3]);
  });

  it('is unknown for a topic', async () => {
    expect(await createSender('topic').sender.countMessages('events')).toBeUndefined();
  });
});

describe('a delayed message', () => {
  it('wakes the listeners of its queue exactly when its delay is over', async () => {
    const { queue, clock } = createQueue({ name: 'wake-ups' });
    const times: number[] = [];
    queue.listen(() => queue.hasAvailableMessages() && times.push(clock.now()));
    const sender = createMemorySender(new Map([['wake-ups', queue]]));

    await sender.send('wake-ups', [{ ...createMessage('A1'), delay: seconds(30) }]);
    advanceSync(clock, minutes(1));

    expect(times).toEqual([testTime(30_000)]);
  });
});

describe.each(['queue', 'topic'] as const)('a sender to a %s', (kind) => {
  it.each([
    ['a body of more than a mebibyte', { body: 'x'.repeat(1024 * 1024 + 1) }],
    ['an empty body', { body: '' }],
    ['a group id that SQS refuses', { groupId: 'two words' as GroupId }],
    ['an id of more than 128 characters', { id: 'x'.repeat(129) }],
  ])('refuses %s every time, and accepts the other messages of the batch', async (_, overrides) => {
    const { sender, queue } = createSender(kind);
    const bad = { id: 'bad', groupId: 'B' as GroupId, body: 'B1', ...overrides };
    const messages = [
      { id: 'a', groupId: 'A' as GroupId, body: 'A1' },
      bad,
      { id: 'c', groupId: 'C' as GroupId, body: 'C1' },
    ];

    const first = await sender.send('events', messages);
    const second = await sender.send('events', messages);

    expect(first.map((result) => result.kind)).toEqual(['sent', 'refused', 'sent']);
    expect(second).toEqual(first);
    expect(queue.messages().map(({ body }) => body)).toEqual(['A1', 'C1']);
  });
});

/** Creates a topic with subscribed queues of the given names. */
function createTopic(names: readonly string[] = ['mail.fifo', 'stock.fifo']) {
  const clock = new VirtualClock(testTime(0));
  const random = new SeededRandom(1, clock);
  const queues = names.map(
    (name) => new MemoryQueue({ name, clock, random, visibilityTimeout: minutes(1) }),
  );
  return { topic: new MemoryTopic(clock, queues), queues, clock };
}

const bodies = (messages: readonly { readonly body: string }[]): readonly string[] =>
  messages.map(({ body }) => body);

describe('a topic', () => {
  it('gives each subscribed queue every message, in order', () => {
    const { topic, queues } = createTopic();

    for (const name of ['A1', 'B1', 'A2']) topic.send(messageNamed(name));

    expect(queues.map((queue) => bodies(queue.messages()))).toEqual([
      ['A1', 'B1', 'A2'],
      ['A1', 'B1', 'A2'],
    ]);
  });

  it('keeps a message for other subscribers when one deletes it', () => {
    const { topic, queues } = createTopic();
    topic.send(messageNamed('A1'));

    const [record] = queues[0]?.receive(10) ?? [];
    queues[0]?.delete(record?.receiptHandle ?? '');

    expect(queues.map((queue) => bodies(queue.messages()))).toEqual([[], ['A1']]);
  });

  it.each([
    ['drops a duplicate within five minutes, even if the original was deleted', 299_999, []],
    ['accepts the same deduplication id again after five minutes', 300_000, ['A1']],
  ])('%s', (_, wait, expected) => {
    const { topic, queues, clock } = createTopic(['mail.fifo']);
    topic.send(messageNamed('A1'));
    const [record] = queues[0]?.receive(10) ?? [];
    queues[0]?.delete(record?.receiptHandle ?? '');

    clock.step(addDuration(clock.now(), milliseconds(wait)));
    topic.send(messageNamed('A1'));

    expect(bodies(queues[0]?.messages() ?? [])).toEqual(expected);
  });

  it('records all published messages in order, including duplicates', () => {
    const { topic } = createTopic([]);

    for (const name of ['A1', 'B1', 'A1']) topic.send(messageNamed(name));

    expect(bodies(topic.published())).toEqual(['A1', 'B1', 'A1']);
  });

  it('accepts 256 KiB and refuses one byte more', () => {
    const { topic, queues } = createTopic(['mail.fifo']);
    const maxBytes = 256 * 1024;

    topic.send({ ...messageNamed('A1'), body: 'x'.repeat(maxBytes) });
    const refused = () => topic.send({ ...messageNamed('A2'), body: 'x'.repeat(maxBytes + 1) });

    expect(refused).toThrow(
      `a message must have a body and at most ${maxBytes} bytes, got ${maxBytes + 1}`,
    );
    expect(queues[0]?.messages()).toHaveLength(1);
  });

  it('counts the size in UTF-8 bytes, including attributes', () => {
    const { topic } = createTopic([]);
    const half = 128 * 1024;

    const umlauts = () => topic.send({ ...messageNamed('A1'), body: 'ä'.repeat(half + 1) });
    const attributes = () =>
      topic.send({
        ...messageNamed('A1'),
        body: 'x'.repeat(half),
        attributes: { trace: 'x'.repeat(half) },
      });

    expect(umlauts).toThrow('at most');
    expect(attributes).toThrow('at most');
  });

  it('does not remember a refused message, even without subscribers', () => {
    const { topic } = createTopic([]);
    const bad = { ...messageNamed('A1'), group: 'two words' };

    expect(() => topic.send(bad)).toThrow('group id');
    expect(() => topic.send(bad)).toThrow('group id');

    expect(topic.published()).toEqual([]);
  });
});
