import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { GroupId } from '../../../lib/core/ids.ts';
import type { OutgoingMessage, SendResult } from '../../../lib/core/ports/sender.ts';
import { seconds } from '../../../lib/index.ts';
import { batchSends } from '../../../lib/jobs/engine/send-batches.ts';
import { publishEvents } from '../../../lib/jobs/outbox/publish-events.ts';
import { Publisher } from '../../../lib/jobs/outbox/publisher.ts';
import { createTestBackend } from '../../support/backend.ts';
import { createCopyJobRow } from '../../support/copy-job.ts';
import { advanceTime } from '../../support/relay.ts';
import { outage, refused, sent } from './ended-jobs.ts';

/** The first letter of the id is the message's group. */
const message = (id: string, body = id, attributes = {}): OutgoingMessage => ({
  id,
  groupId: id.charAt(0) as GroupId,
  body,
  attributes,
});

describe('a request', () => {
  async function split(messages: readonly OutgoingMessage[]) {
    const requests: string[] = [];
    const send = batchSends(async (_, batch) => {
      requests.push(batch.map(({ id }) => id).join(' '));
      return batch.map(() => sent);
    });
    await Promise.all(messages.map((each) => send('events', each)));
    return requests;
  }

  it('has only one message of each group', async () => {
    const messages = ['a1', 'a2', 'b1', 'c1', 'b2'].map((id) => message(id));

    expect(await split(messages)).toEqual(['a1 b1 c1', 'a2 b2']);
  });

  it('counts a message as not sent if the response leaves it out', async () => {
    const send = batchSends(async () => [sent]);

    const results = await Promise.all(['a', 'b'].map((id) => send('events', message(id))));

    expect(results).toMatchObject([{ kind: 'sent' }, { kind: 'outage' }]);
  });

  it('has at most ten messages', async () => {
    const messages = [...'abcdefghijklm'].map((id) => message(id));

    expect(await split(messages)).toEqual(['a b c d e f g h i j', 'k l m']);
  });

  it('has at most 256 KB, but is never empty', async () => {
    const large = 'x'.repeat(200 * 1024);

    expect(await split([message('a', large), message('b', large), message('c')])).toEqual([
      'a c',
      'b',
    ]);
    expect(await split([message('a', 'x'.repeat(300 * 1024))])).toEqual(['a']);
  });

  it('counts the exact bytes of bodies and of attribute names, types and values', async () => {
    const half = 'ä'.repeat(64 * 1024);
    const fits = async (second: OutgoingMessage) =>
      (await split([message('a', half), second])).length === 1;

    expect(await fits(message('b', half))).toBe(true);
    expect(await fits(message('b', `${half}x`))).toBe(false);
    expect(await fits(message('b', half.slice(6), { name: 'ü' }))).toBe(true);
    expect(await fits(message('b', half.slice(6), { names: 'ü' }))).toBe(false);
  });
});

describe('publishing', () => {
  /** Opens a publisher whose targets respond as `respond` says. An empty list leaves a message out of the response. */
  function open(respond: (message: OutgoingMessage) => SendResult | []) {
    const backend = createTestBackend();
    const requests: string[] = [];
    backend.sender.send = async (_, messages) => {
      requests.push(messages.map(({ id }) => id).join(' '));
      return messages.flatMap(respond);
    };
    const send = new Publisher(backend).open(undefined);
    const sendAll = (ids: string, target = 'events') =>
      Promise.all([...ids].map(async (id) => (await send(target, message(id))).kind));
    return { backend, requests, send, sendAll };
  }

  it('repeats only the messages that met an outage, at once and with the same ids', async () => {
    const results = [sent, outage, refused, sent];
    const { requests, sendAll } = open(() => results.shift() ?? []);

    expect(await sendAll('abc')).toEqual(['sent', 'sent', 'refused']);
    expect(requests).toEqual(['a b c', 'b']);
  });

  it('does not count an event as sent if the response leaves it out', async () => {
    const { sendAll } = open(({ id }) => (id === 'a' ? sent : []));

    expect(await sendAll('ab')).toEqual(['sent', 'outage']);
  });

  it('leaves a target alone for 5 seconds after two outages, and goes on with the others', async () => {
    const { backend, requests, sendAll } = open(({ id }) => (id === 'a' ? outage : sent));
    await sendAll('a');

    advanceTime(backend, seconds(4));
    expect(await sendAll('b')).toEqual(['outage']);
    expect(await sendAll('c', 'job-count')).toEqual(['sent']);
    advanceTime(backend, seconds(1));
    expect(await sendAll('d')).toEqual(['sent']);
    expect(requests).toEqual(['a', 'a', 'c', 'd']);
  });

  it('keeps the order of each job’s events and accounts for every one, whatever fails', async () => {
    const anyCounts = fc.array(fc.nat({ max: 5 }), { maxLength: 15 });
    const anyResults = fc.iterator(fc.constantFrom(sent, sent, outage, refused), {
      minLength: Number.POSITIVE_INFINITY,
    });
    await fc.assert(
      fc.asyncProperty(anyCounts, anyResults, async (counts, results) => {
        const accepted: { key: string; sequence: number }[] = [];
        const { backend, send } = open(({ body }) => {
          const result = results.next().value as SendResult;
          if (result.kind === 'sent') accepted.push(JSON.parse(body));
          return result;
        });

        const publish = async (events: number, index: number) => {
          const row = createCopyJobRow(`${index}`, { events });
          const job = { ...row, groupId: `${index}` as GroupId, published: 0 };
          const { published, failure } = await publishEvents({ ...backend, send }, job);
          const own = accepted.filter(({ key }) => key === job.key);
          expect(own.map(({ sequence }) => sequence)).toEqual(
            Array.from({ length: published }, (_, i) => i + 1),
          );
          expect(failure?.event.sequence).toBe(published < events ? published + 1 : undefined);
        };
        await Promise.all(counts.map(publish));
      }),
    );
  });
});
