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

  it('returns no more messages than requested', () => {
    const { send, bodies } = createQueue();
    send(...Array.from({ length: 15 }, (_, i) => `A${i + 10}`));

    expect(bodies(10)).toHaveLength(10);
    expect(bodies(10)).toEqual([]);
  });

  it('takes all it can from one group before the next group', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const { send, bodies } = createQueue({ seed });
      send('A1', 'B1', 'A2', 'B2', 'A3', 'B3');

      const groups = bodies(4)
        .map((body) => body[0])
        .join('');

      expect(groups).toMatch(/^(AAAB|BBBA)$/);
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

  it('stays locked until all messages in flight are deleted', () => {
    const { queue, send, receive, bodies } = createQueue();
    send('A1', 'A2', 'A3');
    const records = receive(2);

    queue.delete(findHandle(records, 'A1'));
    expect(bodies()).toEqual([]);

    queue.delete(findHandle(records, 'A2'));
    expect(bodies()).toEqual(['A3']);
  });

  it('locks no other group', () => {
    const { send, bodies } = createQueue();
    send('A1', 'A2');
    bodies(1);
    send('B1');

    expect(bodies()).toEqual(['B1']);
  });

  it('does not stay locked longer because of new messages', () => {
    const { send, bodies, clock } = createQueue();
    send('A1');
    bodies();
    advanceSync(clock, seconds(59));
    send('A2');
    expect(bodies()).toEqual([]);

    advanceSync(clock, seconds(1));

    expect(bodies()).toEqual(['A1', 'A2']);
  });

  it('accepts new messages after it was empty', () => {
    const { queue, send, receive, bodies } = createQueue();
    send('A1');
    queue.delete(findHandle(receive(), 'A1'));
    expect(bodies()).toEqual([]);

    send('A2');

    expect(bodies()).toEqual(['A2']);
  });

  it('keeps its order when visibility timeouts end', () => {
    const { send, bodies, clock } = createQueue();
    send('A1', 'A2', 'A3', 'A4');
    expect(bodies(3)).toEqual(['A1', 'A2', 'A3']);

    advanceSync(clock, minutes(1));

    expect(bodies(2)).toEqual(['A1', 'A2']);
    advanceSync(clock, minutes(1));
    expect(bodies()).toEqual(['A1', 'A2', 'A3', 'A4']);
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

  it.each([
    { shown: 'A1', expected: ['A1'] },
    { shown: 'A2', expected: [] },
    { shown: 'A3', expected: [] },
  ])(
    'returns nothing past an invisible message when $shown becomes visible early',
    ({ shown, expected }) => {
      const { queue, send, receive, bodies } = createQueue();
      send('A1', 'A2', 'A3');

      queue.changeVisibility(findHandle(receive(), shown), zero);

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

  it('keeps later messages blocked and uncounted when the first fails again', () => {
    const { queue, send, receive, bodies, counts, clock } = createQueue();
    send('A1', 'A2');
    const first = receive();
    queue.changeVisibility(findHandle(first, 'A1'), seconds(10));
    queue.changeVisibility(findHandle(first, 'A2'), seconds(13));
    advanceSync(clock, seconds(10));
    const second = receive();

    queue.changeVisibility(findHandle(second, 'A1'), minutes(2));
    advanceSync(clock, seconds(30));

    expect(bodies()).toEqual([]);
    expect(counts()).toEqual({ A1: 2, A2: 1 });
  });

  it('is redelivered in one batch when polling is late', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1', 'A2');
    const records = receive();
    queue.changeVisibility(findHandle(records, 'A1'), seconds(10));
    queue.changeVisibility(findHandle(records, 'A2'), seconds(13));

    advanceSync(clock, seconds(20));

    expect(bodies()).toEqual(['A1', 'A2']);
  });

  it('stays in order when a later message becomes visible before the first', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1', 'A2');
    const records = receive();
    queue.changeVisibility(findHandle(records, 'A1'), seconds(13));
    queue.changeVisibility(findHandle(records, 'A2'), seconds(10));

    advanceSync(clock, seconds(10));
    expect(bodies()).toEqual([]);
    advanceSync(clock, seconds(3));
    expect(bodies()).toEqual(['A1', 'A2']);
  });
});

describe('a receive count', () => {
  it('rises with every receive, even if no handler ran', () => {
    const { queue, send, receive, counts, clock } = createQueue();
    send('A1', 'A2', 'A3');
    expect(receive().map(({ attributes }) => attributes.ApproximateReceiveCount)).toEqual([
      '1',
      '1',
      '1',
    ]);
    advanceSync(clock, minutes(1));

    const again = receive(2);

    expect(again.map(({ attributes }) => attributes.ApproximateReceiveCount)).toEqual(['2', '2']);
    queue.delete(findHandle(again, 'A1'));
    expect(counts()).toEqual({ A2: 2, A3: 1 });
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

  it('counts from the change, not from the receive', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');
    const records = receive();
    advanceSync(clock, seconds(50));

    expect(queue.changeVisibility(findHandle(records, 'A1'), seconds(30))).toBe('hidden');

    advanceSync(clock, seconds(29));
    expect(bodies()).toEqual([]);
    advanceSync(clock, seconds(1));
    expect(bodies()).toEqual(['A1']);
  });

  it('is reset by the next receive', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');
    queue.changeVisibility(findHandle(receive(), 'A1'), hours(1));
    advanceSync(clock, hours(1));
    bodies();

    advanceSync(clock, minutes(1));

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

  it('stays the same when a change is refused', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');
    queue.changeVisibility(findHandle(receive(), 'A1'), hours(13));

    advanceSync(clock, minutes(1));

    expect(bodies()).toEqual(['A1']);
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

describe('a deletion', () => {
  it('removes the message permanently', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');

    expect(queue.delete(findHandle(receive(), 'A1'))).toBe('deleted');

    advanceSync(clock, hours(1));
    expect(bodies()).toEqual([]);
    expect(queue.messages()).toEqual([]);
  });

  it('is refused by a FIFO queue once the receipt handle has expired', () => {
    const { queue, send, receive, bodies, clock } = createQueue();
    send('A1');
    const handle = findHandle(receive(), 'A1');
    advanceSync(clock, minutes(1));

    expect(queue.delete(handle)).toBe('expired');

    expect(bodies()).toEqual(['A1']);
    expect(queue.delete(handle)).toBe('expired');
  });

  it('succeeds after the visibility timeout was extended', () => {
    const { queue, send, receive, clock } = createQueue();
    send('A1');
    const handle = findHandle(receive(), 'A1');
    queue.changeVisibility(handle, minutes(3));
    advanceSync(clock, minutes(2));

    expect(queue.delete(handle)).toBe('deleted');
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

  it('lets the same body through when the id is new', () => {
    const { queue, receive } = createQueue();
    queue.send({ body: 'x', group: 'A', dedupId: 'sent-once' });
    queue.delete(findHandle(receive(), 'x'));

    queue.send({ body: 'x', group: 'A', dedupId: 'sent-again' });

    expect(queue.messages()).toMatchObject([{ body: 'x', group: 'A' }]);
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

  it('unlocks the group behind the message', () => {
    const { live, clock } = createQueuePair(1);
    live.send('A1');
    live.bodies();
    live.send('A2');
    advanceSync(clock, minutes(1));

    // SQS may return the next message in the same receive or in the following one.
    const next = [...live.bodies(), ...live.bodies()];

    expect(next).toEqual(['A2']);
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

  it('also gets later messages of the group whose receive counts ran out', () => {
    const { dead, live, clock } = createQueuePair(2);
    live.send('A1', 'A2');
    for (let receives = 0; receives < 2; receives++) {
      live.bodies();
      advanceSync(clock, minutes(1));
    }

    expect(live.bodies()).toEqual([]);
    expect(dead.queue.messages().map(({ body }) => body)).toEqual(['A1', 'A2']);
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
