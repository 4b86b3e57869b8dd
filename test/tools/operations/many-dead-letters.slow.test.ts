import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import type { Instant } from '../../../lib/core/time.ts';
import { defineQueue, permanent, seconds } from '../../../lib/index.ts';
import { SqsQueueAdmin } from '../../../lib/tools/operations/aws/queue-admin.ts';
import { readPages } from '../../../lib/tools/operations/page.ts';
import { removeDeadLetters } from '../../../lib/tools/operations/queues/redrive.ts';
import { listWaitingMessages } from '../../../lib/tools/operations/queues/waiting-messages.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { listLetters, previewLetters, removeLetters, withoutSleep } from './dead-letter-calls.ts';
import { startShop } from './queue-shop.ts';

const redrive = { kind: 'redrive', queue: 'mails' } as const;

/** Puts groups of these sizes into the dead-letter queue. The body `g7-2` is the third of the group `g7`. */
function plant(shop: ReturnType<typeof startShop>, sizes: readonly number[]) {
  const { deadLetters } = shop.parts.queueWorkers.get('mails.fifo') ?? {};
  const attributes = { lanekeeper: JSON.stringify({ code: 'bad' }) };
  const bodies = sizes.flatMap((size, group) =>
    Array.from({ length: size }, (_, i) => `g${group}-${i}`),
  );
  for (const body of bodies)
    deadLetters?.send({ body, group: body.replace(/-.*/, ''), dedupId: body, attributes });
  return { bodies, receive: vi.spyOn(shop.source.queues, 'receive') };
}

const countLeft = ({ local }: ReturnType<typeof startShop>) =>
  local.queue('mails.fifo').deadLetters().length;

function shiftClock(source: Source, offset: number): Source {
  const { clock } = withoutSleep(source).backend;
  const shifted = { ...clock, now: () => (clock.now() + offset) as Instant };
  return { ...source, backend: { ...source.backend, clock: shifted } };
}

describe('500 dead letters in 100 groups', () => {
  // Groups of different sizes don't fit evenly into batches of ten.
  const sizes = Array.from({ length: 100 }, (_, i) => [1, 9, 3, 7][i % 4] ?? 0);

  it('are each on one page of the console, and no request receives more than 150 times', async () => {
    await using shop = startShop();
    const { bodies, receive } = plant(shop, sizes);
    const listed: string[] = [];

    for await (const page of readPages((after) => listLetters(shop.source, 'mails', { after }))) {
      expect([page.items.length, page.incomplete]).toEqual([100, []]);
      expect(receive.mock.calls.length).toBeLessThanOrEqual(150);
      receive.mockClear();
      listed.push(...page.items.map(({ body }) => body));
    }

    expect(listed).toEqual(bodies);
  });

  it('can be narrowed to a group or an id, and a redrive takes the same filters', async () => {
    await using shop = startShop();
    plant(shop, sizes);

    const { items } = await listLetters(shop.source, 'mails', { group: 'g99' });
    const id = items.at(-1)?.id;

    expect(items).toHaveLength(7);
    for (let i = 0; i < 10; i++)
      expect((await listLetters(shop.source, 'mails', { id })).items).toMatchObject([
        { body: 'g99-6' },
      ]);
    expect(await removeLetters(shop.source, { ...redrive, group: 'g99' })).toMatchObject({
      kind: 'done',
      message: ['Sent back 7 dead letters.'],
    });
    expect(countLeft(shop)).toBe(493);
  });
});

describe('the console', () => {
  it('says that SQS hides the eleventh dead letter of a group, and how to reach it', async () => {
    await using shop = startShop();
    plant(shop, [3, 11]);

    const { items, incomplete } = await listLetters(shop.source, 'mails');

    expect(items).toHaveLength(13);
    expect(incomplete.map(formatText)).toEqual([
      expect.stringMatching(
        /at most ten of each group.*first redrive or purge the earlier ones\.$/,
      ),
    ]);
  });

  it('stops after 250 receives, and says how many dead letters are left', async () => {
    await using shop = startShop();
    const { receive } = plant(shop, Array(260).fill(10));

    const { incomplete } = await listLetters(shop.source, 'mails');
    const first = await removeLetters(shop.source, redrive);

    expect(receive).toHaveBeenCalledTimes(500);
    expect(formatText(incomplete[0] ?? [])).toContain('about 100 dead letters unread');
    expect(first.kind).toBe('refused');
    expect(formatText(first.message)).toMatch(/^Sent back 2,500 .* about 100 dead letters unread/);
    expect(await removeLetters(shop.source, redrive)).toMatchObject({
      kind: 'done',
      message: ['Sent back 100 dead letters.'],
    });
  });

  it('stops a slow redrive after a minute', async () => {
    await using shop = startShop();
    plant(shop, [10]);
    const { queues } = shop.source;
    async function deleteSlowly(queue: string, handle: string) {
      await queues.delete(queue, handle);
      await shop.local.clock.advance(seconds(15));
    }

    const { message } = await removeLetters(
      { ...shop.source, queues: { ...queues, delete: deleteSlowly } },
      redrive,
    );

    expect(formatText(message)).toMatch(
      /^Sent back 4 dead letters\. .* about 6 dead letters unread/,
    );
  });
});

describe('a removal that fails halfway', () => {
  it.each([
    ['redrive mails', 'the redrive had sent back 2 dead letters'],
    ['purge mails --all', 'the purge had deleted 2 dead letters'],
  ])('"%s" prints what it has removed, and counts it in its error', async (line, progress) => {
    await using shop = startShop();
    plant(shop, [5]);
    const { queues } = shop.source;
    const remove = vi
      .fn()
      .mockImplementationOnce(queues.delete)
      .mockImplementationOnce(queues.delete)
      .mockRejectedValue(new Error('reset'));
    const source = withoutSleep({ ...shop.source, queues: { ...queues, delete: remove } });

    const { code, stdout, stderr } = await createCli(source)(`dead-letters ${line} --yes --json`);

    expect([code, stdout.trim().split('\n').length]).toEqual([1, 2]);
    expect(stderr).toContain(`reset. Before this error, ${progress}`);
  });
});

describe('"Redrive all"', () => {
  it.each([
    ['is right', 0, false],
    ['is five minutes slow', -300_000, false],
    ['is five minutes fast', 300_000, true],
  ])(
    "includes what the page has shown, but nothing after the preview, if the machine's clock %s",
    async (_, offset, knowsTime) => {
      await using shop = startShop();
      const getLastResponseTime = () =>
        (Math.floor(shop.local.clock.now() / 1_000) * 1_000) as Instant;
      const queues = { ...shop.source.queues, ...(knowsTime && { getLastResponseTime }) };
      const source = shiftClock({ ...shop.source, queues }, offset);
      await shop.fail('mails', 'A1');
      const newestShown = (await listLetters(source, 'mails')).items[0]?.failedAt;
      const { pins } = await previewLetters(source, { ...redrive, newestShown });
      await shop.local.clock.advance(seconds(3));
      await shop.fail('mails', 'B1');

      const { message } = await removeLetters(source, { ...redrive, ...pins });

      expect(formatText(message)).toBe(
        'Sent back 1 dead letter. 1 dead letter arrived after the preview, and stayed. Messages that were just sent back may have failed again, so look at the dead letters before another redrive.',
      );
      expect(shop.local.queue('mails.fifo').deadLetters()).toMatchObject([{ body: '"B1"' }]);
    },
  );

  it("sends a message that fails again only once, although the machine's clock is a little fast", async () => {
    await using shop = startShop();
    const getLastResponseTime = () => shop.local.clock.now() as Instant;
    const { backend, queues } = shop.source;
    const clock = {
      ...backend.clock,
      now: () => (shop.local.clock.now() + 3_000) as Instant,
      sleep: shop.local.clock.advance,
    };
    const source = {
      ...shop.source,
      backend: { ...backend, clock },
      queues: { ...queues, getLastResponseTime },
    };
    for (const body of ['A1', 'B1', 'C1']) await shop.fail('mails', body);
    const { pins } = await previewLetters(source, redrive);

    const removal = { ...redrive, ...pins, rate: 10 };
    const { message } = await removeDeadLetters(source, removal, { caller: 'script' });

    expect(formatText(message)).toMatch(/^Sent back 3 dead letters\./);
  });

  it("learns SQS's time from its response", async () => {
    const date = 'Tue, 01 Dec 2026 13:00:00 GMT';
    await using server = createServer((_, response) =>
      response.writeHead(200, { date }).end('{"Attributes":{}}'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
    const admin = new SqsQueueAdmin({ endpoint, region: 'eu-west-1' });

    await admin.describe(`${endpoint}/000000000000/mails`).finally(() => vi.unstubAllEnvs());

    expect(admin.getLastResponseTime()).toBe(Date.parse(date));
  });
});

describe('a queue in memory', () => {
  function start(fifo: boolean) {
    const orders = defineQueue({
      name: 'orders',
      fifo,
      schema: z.object({ id: z.string() }),
      async handle({ body }) {
        if (body.id === 'bad') throw permanent('bad', 'the order is bad');
      },
    });
    const { local, source: plain, dev } = startLocalSource({ queues: [orders] });
    const source = { ...plain, memory: dev.memory };
    const send = (id: string, group = 'a') =>
      local.queue(orders).send({ id }, fifo ? { group } : {});
    const list = (request = {}) => listWaitingMessages(source, { queue: 'orders', ...request });
    return { local, source, send, list };
  }

  it('remembers its last ten messages, and which became a dead letter, also after a purge', async () => {
    const { local, source, send, list } = start(true);
    await using _ = local;
    for (const id of [...'abcdefghijkl', 'bad', 'last']) await send(id);
    await local.runUntilIdle();
    await removeLetters(source, { kind: 'purge', queue: 'orders' });

    const { finished } = await list();

    expect(finished).toHaveLength(10);
    expect(finished.slice(0, 2)).toMatchObject([
      { label: 'last', isDeadLetter: false },
      { label: 'bad', isDeadLetter: true },
    ]);
  });

  it('lets you page to its last group, and to the last message of a group', async () => {
    const { local, send, list } = start(true);
    await using _ = local;
    for (let i = 0; i < 45; i++) await send(`first-${i}`, `g${i}`);
    for (let i = 0; i < 45; i++) await send(`later-${i}`, 'g0');
    async function listLabels(group?: string) {
      const pages = await Array.fromAsync(readPages((after) => list({ group, after })));
      return pages.flatMap(({ items }) => items.map(({ messages }) => messages[0]?.label));
    }

    const [all, ofGroup] = [await listLabels(), await listLabels('g0')];

    expect([all.length, all.at(-1), ofGroup.length, ofGroup.at(-1)]).toEqual([
      45,
      'first-44',
      46,
      'later-44',
    ]);
  });

  it('shows no group for the messages and dead letters of a standard queue', async () => {
    const { local, source, send, list } = start(false);
    await using _ = local;
    await send('bad');

    expect((await list()).items).toMatchObject([{ messages: [{ group: undefined }] }]);
    await local.runUntilIdle();
    expect((await listLetters(source, 'orders')).items).toMatchObject([{ groupId: '' }]);
    expect((await list()).finished).toMatchObject([{ group: undefined, isDeadLetter: true }]);
  });
});
