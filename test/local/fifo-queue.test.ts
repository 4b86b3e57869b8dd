import { describe, expect, it } from 'vitest';
import { days, hours, milliseconds, minutes, seconds, zero } from '../../lib/core/time.ts';
import { advanceSync, createQueue, findHandle, messageNamed } from './queues.ts';

describe('a receive', () => {
  it('mixes groups and keeps each group in order', () => {
    const { send, bodies } = createQueue();
    send('A1', 'B1', 'A2', 'C1', 'B2', 'A3', 'C2');

    const all = bodies(10);

    expect([...all].sort()).toEqual(['A1', 'A2', 'A3', 'B1', 'B2', 'C1', 'C2']);
    for (const group of ['A', 'B', 'C']) {
      const groupBodies = all.filter((body) => body.startsWith(group));
      expect(groupBodies).toEqual([...groupBodies].sort());
    }
  });

  it('picks groups in random order', () => {
    const firsts = Array.from({ length: 20 }, (_, seed) => {
      const { send, bodies } = createQueue({ seed });
      send('A1', 'B1');
      return bodies(1)[0];
    });

    expect(new Set(firsts)).toEqual(new Set(['A1', 'B1']));
  });

  it('formats a message as Lambda does', () => {
    const { send, receive, clock, queue } = createQueue();
    send('A1');
    advanceSync(clock, seconds(3));

    const [record] = receive();

    const sentAt = clock.now() - seconds(3);
    expect(record).toEqual({
      messageId: expect.stringMatching(/^[0-9A-Z]{26}$/),
      receiptHandle: expect.stringMatching(/./),
      body: 'A1',
      attributes: {
        ApproximateReceiveCount: '1',
        SentTimestamp: String(sentAt),
        SenderId: expect.any(String),
        ApproximateFirstReceiveTimestamp: String(clock.now()),
        SequenceNumber: expect.stringMatching(/^\d{20}$/),
        MessageGroupId: 'A',
        MessageDeduplicationId: 'dedup-A1',
      },
      messageAttributes: {},
      md5OfBody: expect.stringMatching(/^[0-9a-f]{32}$/),
      eventSource: 'aws:sqs',
      eventSourceARN: queue.arn,
      awsRegion: 'local',
    });
    expect(queue.arn).toMatch(/^arn:.*:queue\.fifo$/);
  });

  it('returns message attributes as strings', () => {
    const { queue, receive } = createQueue();
    queue.send({ ...messageNamed('A1'), attributes: { trace: 'abc' } });

    expect(receive()[0]?.messageAttributes).toEqual({
      trace: { stringValue: 'abc', dataType: 'String' },
    });
  });

  it('keeps the time of the first receive, and gives a new handle each time', () => {
    const { send, receive, clock } = createQueue();
    send('A1');
    const [first] = receive();
    advanceSync(clock, minutes(1));

    const [second] = receive();

    expect(second?.attributes.ApproximateFirstReceiveTimestamp).toBe(
      first?.attributes.ApproximateFirstReceiveTimestamp,
    );
    expect(second?.receiptHandle).not.toBe(first?.receiptHandle);
    expect(second?.messageId).toBe(first?.messageId);
    expect(second?.attributes.SequenceNumber).toBe(first?.attributes.SequenceNumber);
  });
});

describe('a message group', () => {
  it('is locked while one of its messages is in flight, even for new messages', () => {
    const { send, bodies } = createQueue();
    send('A1', 'A2');
    expect(bodies()).toEqual(['A1', 'A2']);

    send('A3');

    expect(bodies()).toEqual([]);
  });

  it.each([
    { extended: 'A1', expected: [] },
    { extended: 'A2', expected: ['A1'] },
    { extended: 'A3', expected: ['A1', 'A2'] },
  ])(
    'returns only the messages before its first invisible one: $extended',
    ({ extended, expected }) => {
      const { queue, send, receive, bodies, clock } = createQueue();
      send('A1', 'A2', 'A3');
      const records = receive();
      queue.changeVisibility(findHandle(records, extended), minutes(5));

      advanceSync(clock, minutes(1));

      expect(bodies()).toEqual(expected);
    },
  );

  it('counts no receive for later messages while the first is retried alone', () => {
    const { queue, send, receive, bodies, counts, clock } = createQueue();
    send('A1', 'A2', 'A3');
    let records = receive();
    const backoff = seconds(10);
    const margin = seconds(3);
    queue.changeVisibility(findHandle(records, 'A1'), backoff);
    queue.changeVisibility(findHandle(records, 'A2'), milliseconds(backoff + margin));
    queue.changeVisibility(findHandle(records, 'A3'), milliseconds(backoff + margin));

    advanceSync(clock, backoff);
    records = receive();
    expect(records.map(({ body }) => body)).toEqual(['A1']);
    advanceSync(clock, margin);
    expect(bodies()).toEqual([]);
    queue.delete(findHandle(records, 'A1'));

    expect(counts()).toEqual({ A2: 1, A3: 1 });
    expect(bodies()).toEqual(['A2', 'A3']);
  });
});

describe('a visibility timeout', () => {
  it('ends exactly on time', () => {
    const { send, bodies, clock } = createQueue();
    send('A1');
    bodies();

    advanceSync(clock, milliseconds(59_999));
    expect(bodies()).toEqual([]);
    advanceSync(clock, milliseconds(1));
    expect(bodies()).toEqual(['A1']);
  });

  it('ends 12 hours after the receive at the latest', () => {
    const { queue, send, receive, clock } = createQueue();
    send('A1');
    const handle = findHandle(receive(), 'A1');

    expect(queue.changeVisibility(handle, milliseconds(hours(12) + 1))).toBe('lost');
    expect(queue.changeVisibility(handle, hours(12))).toBe('hidden');
    advanceSync(clock, hours(1));
    expect(queue.changeVisibility(handle, hours(12))).toBe('lost');
    expect(queue.changeVisibility(handle, hours(11))).toBe('hidden');
  });

  it('cannot be changed with an expired, replaced or unknown receipt handle', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');
    const old = findHandle(receive(), 'A1');
    advanceSync(clock, minutes(1));
    expect(queue.changeVisibility(old, minutes(1))).toBe('lost');

    bodies();

    expect(queue.changeVisibility(old, zero)).toBe('lost');
    expect(queue.changeVisibility('nonsense', zero)).toBe('lost');
    expect(bodies()).toEqual([]);
  });
});

describe('a deduplication id', () => {
  it('drops a duplicate and returns the id of the first message', () => {
    const { queue } = createQueue();

    const first = queue.send(messageNamed('A1'));

    expect(queue.send({ ...messageNamed('A1'), body: 'something else' })).toEqual(first);
    expect(queue.messages()).toHaveLength(1);
  });

  it('is remembered for five minutes after the first send, even if the message was deleted', () => {
    const { queue, send, receive, clock } = createQueue();
    send('A1');
    queue.delete(findHandle(receive(), 'A1'));
    advanceSync(clock, milliseconds(minutes(5) - 1));
    send('A1');
    expect(queue.messages()).toEqual([]);

    advanceSync(clock, milliseconds(1));
    send('A1');

    expect(queue.messages()).toHaveLength(1);
  });

  it('applies per message group, as in high-throughput mode', () => {
    const { queue } = createQueue();

    queue.send({ body: 'x', group: 'A', dedupId: 'same' });
    queue.send({ body: 'x', group: 'B', dedupId: 'same' });

    expect(queue.messages().map(({ group }) => group)).toEqual(['A', 'B']);
  });
});

describe('a dead-letter queue', () => {
  const createQueuePair = (maxReceiveCount: number) => {
    const dead = createQueue({ name: 'dead.fifo' });
    const { clock, random } = dead;
    const live = createQueue({
      clock,
      random,
      redrive: { deadLetters: dead.queue, maxReceiveCount },
    });
    return { dead, live, clock };
  };

  it('gets a message only on the receive that would exceed maxReceiveCount', () => {
    const { dead, live, clock } = createQueuePair(2);
    live.send('A1');
    live.bodies();
    advanceSync(clock, minutes(1));
    live.bodies();
    advanceSync(clock, hours(1));
    expect(dead.queue.messages()).toEqual([]);
    expect(live.queue.messages()).toHaveLength(1);

    expect(live.bodies()).toEqual([]);

    expect(live.queue.messages()).toEqual([]);
    expect(dead.queue.messages()).toMatchObject([{ body: 'A1' }]);
  });

  it('keeps id, body, group and attributes, and takes the id for deduplication', () => {
    const { dead, live, clock } = createQueuePair(1);
    const { messageId } = live.queue.send({ ...messageNamed('A1'), attributes: { trace: 'abc' } });
    live.bodies();
    advanceSync(clock, minutes(1));
    live.bodies();

    expect(dead.queue.messages()).toMatchObject([
      { id: messageId, body: 'A1', group: 'A', attributes: { trace: 'abc' }, dedupId: messageId },
    ]);
  });

  it('keeps the time at which a message was sent', () => {
    const { dead, live, clock } = createQueuePair(1);
    const SentTimestamp = String(clock.now());
    live.send('A1');
    live.bodies();
    advanceSync(clock, days(4));
    live.bodies();

    expect(dead.queue.receive(1, minutes(1))).toMatchObject([{ attributes: { SentTimestamp } }]);
  });

  it('keeps message groups and their order', () => {
    const { dead, live, clock } = createQueuePair(1);
    live.send('A1', 'B1', 'A2');
    live.bodies();
    advanceSync(clock, minutes(1));
    live.bodies();

    expect(dead.bodies().filter((body) => body.startsWith('A'))).toEqual(['A1', 'A2']);
    expect(new Set(dead.queue.messages().map(({ group }) => group))).toEqual(new Set(['A', 'B']));
  });

  it.each([
    { name: 'dead.fifo', kept: 14 },
    { name: 'dead', kept: 10 },
  ])(
    'keeps a message for $kept more days in $name, since only FIFO queues restart the retention',
    ({ name, kept }) => {
      const dead = createQueue({ name });
      const { clock, random } = dead;
      const redrive = { deadLetters: dead.queue, maxReceiveCount: 1 };
      const live = createQueue({ clock, random, name: name.replace('dead', 'live'), redrive });
      live.send('A1');
      live.bodies();
      advanceSync(clock, days(4));
      live.bodies();

      advanceSync(clock, milliseconds(days(kept) - 1));
      expect(dead.queue.messages()).toHaveLength(1);
      advanceSync(clock, milliseconds(1));
      expect(dead.queue.messages()).toEqual([]);
    },
  );
});

describe('retention', () => {
  it('ends after 14 days, even for a message in flight, and unlocks the group', () => {
    const { send, bodies, clock, queue } = createQueue();
    send('A1');
    advanceSync(clock, milliseconds(days(14) - 1));
    send('A2');
    expect(bodies(1)).toEqual(['A1']);

    advanceSync(clock, milliseconds(1));

    expect(bodies()).toEqual(['A2']);
    expect(queue.messages().map(({ body }) => body)).toEqual(['A2']);
  });

  it('notifies listeners when it unlocks a group', () => {
    const { send, bodies, clock, queue } = createQueue();
    send('A1');
    advanceSync(clock, milliseconds(days(14) - seconds(10)));
    send('A2');
    bodies(1);
    let notifications = 0;
    queue.listen(() => {
      notifications += 1;
    });

    advanceSync(clock, seconds(10));
    queue.messages();

    expect(notifications).toBe(1);
    expect(queue.hasAvailableMessages()).toBe(true);
  });
});

describe('a send', () => {
  const trySend = (overrides: object, name = 'queue.fifo') => {
    try {
      createQueue({ name }).queue.send({ ...messageNamed('A1'), ...overrides });
      return 'accepted';
    } catch (error) {
      return (error as { code?: string }).code;
    }
  };
  const punctuation = '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~';

  it.each([
    ['a group of 128 characters', { group: 'g'.repeat(128) }, 'accepted'],
    ['a group of 129 characters', { group: 'g'.repeat(129) }, 'group-id-invalid'],
    ['an empty group', { group: '' }, 'group-id-invalid'],
    ['a group with a space', { group: 'group 123' }, 'group-id-invalid'],
    ['a group of punctuation', { group: punctuation }, 'accepted'],
    ['a deduplication id of 128 characters', { dedupId: 'd'.repeat(128) }, 'accepted'],
    ['a deduplication id of 129 characters', { dedupId: 'd'.repeat(129) }, 'dedup-id-invalid'],
    ['an empty deduplication id', { dedupId: '' }, 'dedup-id-invalid'],
    ['a deduplication id with a space', { dedupId: 'group 123' }, 'dedup-id-invalid'],
    ['a deduplication id of punctuation', { dedupId: punctuation }, 'accepted'],
    ['a body of 1 MiB', { body: 'é'.repeat(2 ** 19) }, 'accepted'],
    ['a body of 1 MiB and a byte', { body: `${'é'.repeat(2 ** 19)}x` }, 'message-size-invalid'],
    [
      'a body that its attributes make too large',
      { body: 'x'.repeat(2 ** 20 - 5), attributes: { key: 'abc' } },
      'message-size-invalid',
    ],
    ['an empty body', { body: '' }, 'message-size-invalid'],
  ])('of %s gets the same result as on SQS', (_, overrides, expected) => {
    expect(trySend(overrides)).toBe(expected);
  });

  it('that is refused does not use up its deduplication id', () => {
    const { queue } = createQueue();

    expect(() => queue.send({ ...messageNamed('A1'), body: '' })).toThrow();
    queue.send(messageNamed('A1'));

    expect(queue.messages()).toHaveLength(1);
  });
});

describe('a standard queue', () => {
  it('does not lock message groups', () => {
    const { send, bodies } = createQueue({ name: 'queue' });
    send('A1');
    bodies();
    send('A2');

    expect(bodies()).toEqual(['A2']);
  });

  it('deduplicates nothing', () => {
    const { send, queue } = createQueue({ name: 'queue' });

    send('A1', 'A1');

    expect(queue.messages()).toHaveLength(2);
  });

  it('accepts an expired receipt handle for a deletion', () => {
    const { queue, send, receive, clock } = createQueue({ name: 'queue' });
    send('A1');
    const handle = findHandle(receive(), 'A1');
    advanceSync(clock, minutes(2));

    expect(queue.delete(handle)).toBe('deleted');
  });

  it('shows the group of a fair queue, but no sequence number and no deduplication id', () => {
    const { send, receive } = createQueue({ name: 'queue' });
    send('A1');

    const attributes = receive()[0]?.attributes ?? {};

    expect(attributes).toMatchObject({ MessageGroupId: 'A', ApproximateReceiveCount: '1' });
    expect(attributes).not.toHaveProperty('SequenceNumber');
    expect(attributes).not.toHaveProperty('MessageDeduplicationId');
  });
});

describe('a listener', () => {
  it('is notified of sends, deletions and expired visibility timeouts', () => {
    const { queue, send, receive, clock } = createQueue();
    const notifications: number[] = [];
    const stop = queue.listen(() => {
      notifications.push(clock.now());
    });
    const start = clock.now();

    send('A1', 'A2');
    expect(notifications).toEqual([start, start]);
    const records = receive();
    queue.changeVisibility(findHandle(records, 'A1'), seconds(10));
    advanceSync(clock, seconds(20));
    expect(notifications.slice(2)).toEqual([start + seconds(10)]);
    queue.delete(findHandle(records, 'A2'));
    expect(notifications.slice(3)).toEqual([start + seconds(20)]);

    stop();
    send('A3');
    expect(notifications).toHaveLength(4);
  });

  it('gets no more alarms once the queue is closed', () => {
    const { queue, send, receive, clock } = createQueue();
    send('A1');
    receive();
    queue.close();

    expect(clock.next()).toBeUndefined();
  });
});
