import { describe, expect, it } from 'vitest';
import { fifoHandler, hours } from '../../../lib/index.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli, splitLines } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { listLetters, previewLetters, removeLetters } from './dead-letter-calls.ts';
import { shareDeadLetterQueue, startShop } from './queue-shop.ts';

type Shop = ReturnType<typeof startShop>;

const listBodies = ({ local }: Shop) =>
  local
    .queue('mails.fifo')
    .deadLetters()
    .map(({ body }) => JSON.parse(body));

const redriveAll = ({ local }: Shop) =>
  ({ kind: 'redrive', queue: 'mails', askedAt: local.clock.now() }) as const;

describe('the list of dead letters', () => {
  it('can be read again at once, and is cut off if SQS holds some back', async () => {
    await using shop = startShop();
    await shop.fail('mails', ...Array.from({ length: 11 }, (_, i) => `A${i}`));

    const first = await listLetters(shop.source, 'mails');

    expect([first.incomplete.length, first.items.length]).toEqual([1, 10]);
    expect(first.items[0]).toMatchObject({ groupId: 'A', error: 'bad', body: '"A0"' });
    expect(await listLetters(shop.source, 'mails')).toEqual(first);
  });
});

describe('a redrive', () => {
  it('is previewed without receiving a message', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1');

    expect(await previewLetters(shop.source, redriveAll(shop))).toMatchObject({
      isPossible: true,
    });
    const { deadLetters } = shop.parts.queueWorkers.get('mails.fifo') ?? {};
    expect(deadLetters?.messages()).toMatchObject([{ receiveCount: 0 }]);
  });

  it('does not send a message back a second time if it is repeated after the message has failed again', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1');
    const action = redriveAll(shop);
    await shop.work();

    await removeLetters(shop.source, action);
    await shop.work();

    expect(await removeLetters(shop.source, action)).toMatchObject({ kind: 'unchanged' });
    expect([shop.runs, listBodies(shop)]).toEqual([['A1', 'A1'], ['A1']]);
  });

  it('sends back a listed dead letter that is newer than the page', async () => {
    await using shop = startShop();
    const action = redriveAll(shop);
    await shop.work();
    await shop.fail('mails', 'A1');
    const id = (await listLetters(shop.source, 'mails')).items[0]?.id;

    expect(await removeLetters(shop.source, { ...action, id })).toMatchObject({ kind: 'done' });
  });

  it('causes no duplicate if it is repeated after its delete has failed', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1');
    shop.bad.clear();
    const action = redriveAll(shop);
    const queues = { ...shop.source.queues, delete: () => Promise.reject(new Error('reset')) };

    await expect(removeLetters({ ...shop.source, queues }, action)).rejects.toThrow('reset');
    await removeLetters(shop.source, action);
    await shop.work();

    expect([shop.runs, listBodies(shop)]).toEqual([['A1', 'A1'], []]);
  });

  it('sends the copies of one message once, but not other messages with its body or its attributes', async () => {
    await using shop = startShop();
    const { deadLetters } = shop.parts.queueWorkers.get('mails.fifo') ?? {};
    const letters = [
      ['first', 'A1'],
      ['first', 'A1'],
      ['second', 'A1'],
      ['first', 'A2'],
    ];
    for (const [index, [messageId, name]] of letters.entries()) {
      const attributes = { lanekeeper: JSON.stringify({ code: 'bad', messageId }) };
      deadLetters?.send({
        body: JSON.stringify(name),
        group: 'A',
        dedupId: `${index}`,
        attributes,
      });
    }

    const removal = await removeLetters(shop.source, redriveAll(shop));
    await shop.work();

    expect(removal.message).toEqual([
      'Sent back 4 dead letters as 3 messages, because the others were copies.',
    ]);
    expect([shop.runs, listBodies(shop)]).toEqual([['A1', 'A1', 'A2'], []]);
  });

  it('says so if dead letters that stay have hidden others from it', async () => {
    await using shop = startShop();
    await shop.fail('mails', ...Array.from({ length: 11 }, (_, i) => `A${i}`));

    expect(await removeLetters(shop.source, { ...redriveAll(shop), error: 'other' })).toMatchObject(
      {
        kind: 'unchanged',
        message: [expect.stringContaining('SQS did not return them all, so more may match')],
      },
    );
  });

  it('keeps a dead letter that its queue does not accept', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1');
    const sender = { ...shop.source.backend.sender, send: async () => [] };
    const source = { ...shop.source, backend: { ...shop.source.backend, sender } };

    await expect(removeLetters(source, redriveAll(shop))).rejects.toMatchObject({
      code: 'redrive-unsent',
    });
    expect(listBodies(shop)).toEqual(['A1']);
  });

  it("keeps the trace header, without Lambda's count of invocations", async () => {
    await using shop = startShop();
    const { queue, deadLetters } = shop.parts.queueWorkers.get('mails.fifo') ?? {};
    const trace = 'Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1';
    const traceHeader = `${trace};Lineage=43e12f0f:16`;
    deadLetters?.send({ body: '"A1"', group: 'A', dedupId: '1', traceHeader });

    await removeLetters(shop.source, redriveAll(shop));

    expect(queue?.messages()).toMatchObject([{ traceHeader: trace }]);
  });
});

describe('a purge', () => {
  it('deletes only the dead letter that it names, or those that the page has counted', async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1', 'A2', 'A3');
    const action = { ...redriveAll(shop), kind: 'purge' } as const;
    const id = (await listLetters(shop.source, 'mails')).items[1]?.id;
    await shop.work();
    await shop.fail('mails', 'B1');

    await removeLetters(shop.source, { ...action, id });
    expect(listBodies(shop)).toEqual(['A1', 'A3', 'B1']);
    await removeLetters(shop.source, action);
    expect(listBodies(shop)).toEqual(['B1']);
  });

  it('says that it includes the messages that SQS moves during the question, as it does', async () => {
    const handle = () => Promise.reject(new TypeError('a bug'));
    const handlers = { 'meters.fifo': fifoHandler({ parse: String, handle, observe() {} }) };
    const { local, source } = startLocalSource({ handlers, maxReceiveCount: 2 });
    await using _ = local;
    const queue = local.queue('meters.fifo');
    await queue.send(1, { group: 'a' });
    await local.clock.advance(hours(1));
    for (const group of ['b', 'c']) await queue.send(2, { group });
    const ask = () => local.clock.advance(hours(1)).then(() => 'y');

    const { stderr } = await createCli(source, ask)('dead-letters purge meters.fifo --all');

    expect(stderr).toMatch(/has 1 message\. If SQS itself moves more .* they are included too\./);
    expect(splitLines(stderr).at(-1)).toBe('deleted 3 dead letters');
  });
});

describe('the dead letters of another queue', () => {
  const note = 'The dead-letter queue also has messages from refunds.fifo, which were left alone.';

  it.each([
    ['redrive', 'Sent back'],
    ['purge', 'Deleted'],
  ] as const)('stay after a %s in the console, which says so', async (kind, verb) => {
    await using shop = startShop();
    await shop.fail('mails', 'A1', 'A2', 'A3');
    const source = shareDeadLetterQueue(shop.source, 'A2');

    const first = await removeLetters(source, { ...redriveAll(shop), kind });
    const second = await removeLetters(source, { ...redriveAll(shop), kind });

    expect(first.message).toEqual([`${verb} 2 dead letters. ${note}`]);
    expect(second).toMatchObject({ kind: 'unchanged', message: [expect.stringContaining(note)] });
    expect(listBodies(shop)).toEqual(['A2']);
  });

  it.each(['redrive', 'purge'] as const)(
    'stay after a %s if their handler has sent them',
    async (kind) => {
      await using shop = startShop();
      await shop.fail('mails', 'A1');
      const { queues } = shop.source;
      const { deadLetterQueue } = await queues.describe('mails.fifo');
      const describeShared = async (queue: string) => ({
        ...(await queues.describe(queue)),
        deadLetterQueue,
      });
      const source = { ...shop.source, queues: { ...queues, describe: describeShared } };

      const { message } = await removeLetters(source, {
        ...redriveAll(shop),
        kind,
        queue: 'webhooks',
      });

      expect(message).toEqual([expect.stringContaining('from mails.fifo, which were left alone')]);
      expect(listBodies(shop)).toEqual(['A1']);
    },
  );

  it("are not in the console's list, which is complete without them", async () => {
    await using shop = startShop();
    await shop.fail('mails', 'A1', 'A2');

    const list = await listLetters(shareDeadLetterQueue(shop.source, 'A1'), 'mails');

    expect(list).toMatchObject({ incomplete: [], items: [{ body: '"A2"' }], note: [note] });
  });

  it('can hide those behind them in their group, and the command then says that more may match', async () => {
    await using shop = startShop();
    const others = Array.from({ length: 10 }, (_, i) => `A${i}`);
    await shop.fail('mails', ...others, 'A10');
    const lanekeeper = createCli(shareDeadLetterQueue(shop.source, ...others));

    const { stderr } = await lanekeeper('dead-letters purge mails --all --yes');

    expect(splitLines(stderr)).toEqual([
      'mails:',
      expect.stringMatching(/^- This permanently deletes all dead letters of mails/),
      expect.stringMatching(/^- SQS estimates .* 11 messages/),
      expect.stringContaining('from other queues are left alone'),
      note,
      expect.stringContaining('so more may match'),
      'deleted 0 dead letters',
    ]);
  });
});

describe('a preview for 14 dead letters of one group, of which SQS shows ten', () => {
  const bodies = Array.from({ length: 14 }, (_, i) => `A${i}`);
  const andUpTo = (count: number) => `, and up to about ${count} more that SQS did not show`;

  it.each([
    ['purge mails --all', `would delete 10 dead letters${andUpTo(4)}`],
    ['redrive mails --json', `would send back 10 dead letters${andUpTo(4)}`],
    ['redrive mails --limit 12', `would send back 10 dead letters${andUpTo(2)}`],
    ['redrive mails --limit 3', 'would send back 3 dead letters'],
    ['purge mails --id unseen', `would delete 0 dead letters${andUpTo(1)}`],
  ])('ends with the most that "%s" can remove', async (line, lastLine) => {
    await using shop = startShop();
    await shop.fail('mails', ...bodies);

    const { stderr } = await createCli(shop.source)(`dead-letters ${line} --dry-run`);

    expect(splitLines(stderr).at(-1)).toBe(lastLine);
  });

  it("counts all of them in the console's dialog, even while somebody lists them", async () => {
    await using shop = startShop();
    await shop.fail('mails', ...bodies);
    await shop.source.queues.receive('mails-dead.fifo');

    const { effects } = await previewLetters(shop.source, {
      ...redriveAll(shop),
      kind: 'purge',
    });

    expect(effects.map(formatText)).toEqual([
      "This permanently deletes all dead letters of mails. You can't undo that.",
      "SQS estimates that the whole dead-letter queue has 14 messages. If SQS itself moves more of the queue's current messages there in the meantime, they are included too.",
      'If the dead-letter queue is shared, messages from other queues are left alone, except those that do not name their queue.',
    ]);
  });
});
