import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { addDuration } from '../../../lib/core/time.ts';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  type HandlerContext,
  hours,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { crashWorker } from '../../../lib/local/index.ts';
import { VirtualClock } from '../../../lib/local/time/virtual-clock.ts';
import { readGroup } from '../../../lib/tools/operations/groups-and-limits/groups.ts';
import { search } from '../../../lib/tools/operations/jobs/search.ts';
import { createCli, parseJsonLines } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { listLetters } from './dead-letter-calls.ts';
import { denyReads } from './project.ts';

function readAddress(): never {
  throw new TypeError('ada@example.com has no street\nand no city');
}

/** What `fetch` throws if the server closes the connection. It names no host. */
function dropConnection(): never {
  const cause = Object.assign(new Error('other side closed'), { code: 'UND_ERR_SOCKET' });
  throw new TypeError('fetch failed', { cause });
}

/** The group `p-9` fails in a queue of each kind, and in the consumer of the job `proof`. */
async function startParcels(fail: () => unknown = readAddress) {
  const requestIds = new Map<string, string>();
  const failIn = (name: string) => async (_: unknown, context: HandlerContext) => {
    requestIds.set(name, context.lambdaContext.awsRequestId);
    await fail();
  };
  const common = { schema: v.string(), retry: { maxAttempts: 3, maxUnavailable: hours(1) } };
  const queues = [
    defineQueue({ ...common, name: 'scans', handle: failIn('scans') }),
    defineQueue({ ...common, name: 'batches', handleBatch: failIn('batches') }),
    defineQueue({ ...common, name: 'polled', runOn: 'container', handle: failIn('polled') }),
  ];
  const proof = defineJob({ name: 'proof', input: v.string(), group: (id) => id, async run() {} });
  const mail = defineConsumer({ name: 'mail', events: [proof], handle: failIn('mail') });
  const { local, source, store } = startLocalSource({ queues, jobs: [proof], consumers: [mail] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const send = async (name: string) => {
    if (name === 'mail') await local.jobs.submit(proof, { key: 'first', input: 'p-9' });
    else await local.queue(`${name}.fifo`).send('scan', { group: 'p-9' });
    await local.clock.advance(seconds(1));
  };
  return { local, source, store, requestIds, send, lanekeeper: createCli(source) };
}

describe('a failing message', () => {
  it.each(['scans', 'batches', 'polled', 'mail'])(
    'of %s is found by its group, and shows its error, its own line and its request id',
    async (name) => {
      const { source, requestIds, send, lanekeeper } = await startParcels();
      await send(name);

      const { stdout } = await lanekeeper(`groups show ${name} p-9 --data`);

      expect(stdout).toContain(`Group p-9 of ${name} waits for a retry.\n`);
      expect(stdout).toContain('\nTypeError: ada@example.com has no street\n  and no city\n');
      expect(stdout).toMatch(/\nTypeError\n {2}at readAddress .*message-errors\.test\.ts:\d+/);
      expect(stdout).toMatch(new RegExp(`\nrequest id +${requestIds.get(name)}\n`));
      expect(await search(source, 'p-9')).toMatchObject({
        incomplete: [],
        items: expect.arrayContaining([
          expect.objectContaining({ to: { kind: 'group', name, key: 'p-9' } }),
        ]),
      });
      expect(await search(source, 'p-')).toEqual({ items: [], incomplete: [] });
    },
  );

  it('is listed by status, with the command that shows its stack', async () => {
    const { send, lanekeeper } = await startParcels();
    await send('scans');

    const { stdout } = await lanekeeper('status scans');

    expect(stdout).toMatch(/\np-9 +TypeError .*\n {2}\$ lanekeeper groups show scans p-9\n/);
  });

  it('is counted in the first line of status before it has an alert, with the command for its error', async () => {
    const { send, lanekeeper } = await startParcels();
    await send('scans');
    const one = await lanekeeper('status');
    await send('polled');

    expect(one.stdout).toMatch(/^1 message is being retried\n.*\$ lanekeeper status scans\n$/s);
    expect(one.code).toBe(0);
    expect((await lanekeeper('status')).stdout).toMatch(/^2 messages are being retried\n/);
    expect((await lanekeeper('status batches')).stdout).toMatch(/^No recorded failure/);
  });

  it.each([5, 12, 60])(
    'is said to have been due %i min ago, and status never advises itself',
    async (late) => {
      const { local, source, send } = await startParcels();
      await send('scans');
      const now = addDuration(local.clock.now(), minutes(late + 0.5));
      const backend = { ...source.backend, clock: new VirtualClock(now) };
      const lanekeeper = createCli({ ...source, backend });

      const { stdout } = await lanekeeper('status scans');

      expect(stdout).toMatch(/^1 (message is being retried|thing needs attention)\n/);
      expect(stdout).not.toContain('lanekeeper status scans');
      for (const line of ['status scans', 'groups show scans p-9', 'groups retry scans p-9'])
        expect((await lanekeeper(line)).stdout).toContain(`was due ${late} min ago`);
    },
  );

  it('shows that it crashes its process, with the request id of the crash, and can be skipped', async () => {
    const crashedIn: (string | undefined)[] = [];
    const { local, source, requestIds, send, lanekeeper } = await startParcels(() => {
      crashedIn.push(requestIds.get('scans'));
      return crashWorker();
    });
    await send('scans');
    while (crashedIn.length < 4) await local.clock.advance(seconds(10));

    const { stdout } = await lanekeeper('groups show scans p-9');
    const status = await lanekeeper('status scans');
    await lanekeeper('groups skip scans p-9 --yes');
    await local.clock.advance(hours(1));

    expect(stdout).toContain('has failed once with "crashed"');
    expect(stdout).toMatch(new RegExp(`\nrequest id +${crashedIn[2]}\n`));
    expect(status.stdout).toMatch(/\np-9 +crashed .* the process crashed/);
    expect(crashedIn).toHaveLength(4);
    expect((await listLetters(source, 'scans')).items).toMatchObject([{ error: 'skipped' }]);
  });

  it('is not ruled out for a group without a recorded failure', async () => {
    const { lanekeeper } = await startParcels();

    const { stdout } = await lanekeeper('groups show scans p-1');

    expect(stdout).toContain('Group p-1 of scans has no known failure.\n');
    expect(stdout).toContain('or be among its dead letters');
  });

  it("keeps its error's text to itself until an operator asks for it", async () => {
    const { source, send, lanekeeper } = await startParcels();
    await send('scans');

    const text = await lanekeeper('groups show scans p-9');
    const json = await lanekeeper('groups show scans p-9 --json');
    const pages = [
      await readGroup(source, { name: 'scans', key: 'p-9' }),
      await search(source, 'p-9'),
    ];

    expect(JSON.stringify([text, json, pages])).not.toContain('ada@');
    expect(JSON.stringify(pages)).not.toContain('readAddress');
    expect(text.stdout).toContain('lanekeeper groups show scans p-9 --data');
    expect(parseJsonLines(json.stdout)).toMatchObject([
      { error: 'TypeError', stack: expect.stringContaining('readAddress') },
    ]);
  });

  it('is counted although its error and its stack are larger than a row', async () => {
    const { store, send } = await startParcels(() => {
      const error = new Error('ü'.repeat(500_000));
      throw Object.assign(error, { stack: `Error\n    at \ud800${'ü'.repeat(500_000)}:1:1` });
    });

    await send('scans');

    const [row] = store.rawRows('messages');
    expect(row).toMatchObject({ failures: 1 });
    expect(Buffer.byteLength(JSON.stringify(row))).toBeLessThan(8_192);
  });

  it('hides no other match of a search if it cannot be read, and is not reported as missing', async () => {
    const { source, send } = await startParcels();
    await send('mail');
    const denied = denyReads(source, /^failures#scans/);

    expect(await search(denied, 'first')).toMatchObject({
      items: [{ kind: 'failing-message' }, { kind: 'job' }],
      incomplete: [['Could not read the failing messages of scans: access denied']],
    });
    await expect(search(denied, 'p-1')).rejects.toThrow('access denied');
  });
});

describe('a message that crashes a function with a long timeout', () => {
  /** SQS hides the message for 90 minutes after each crash. Returns when the fourth run has just crashed. */
  async function crashFourTimes(settings: { poison?: 'block'; retry?: { maxAttempts: 2 } } = {}) {
    const crashes = { count: 0 };
    const handle = ({ body }: { body: string }) => {
      if (body === 'address') return readAddress();
      crashes.count += 1;
      return crashWorker();
    };
    const scans = defineQueue({
      ...settings,
      name: 'scans',
      schema: v.string(),
      timeout: minutes(15),
      handle,
    });
    const { local, source, dev } = startLocalSource({ queues: [scans] });
    onTestFinished(async () => local[Symbol.asyncDispose]());
    await local.queue('scans.fifo').send('scan', { group: 'p-9' });
    while (crashes.count < 4) await local.clock.advance(minutes(1));
    return { local, dev, crashes, lanekeeper: createCli(source) };
  }

  it('needs attention until SQS delivers it again, and says when that is', async () => {
    const { local, lanekeeper } = await crashFourTimes();
    await local.clock.advance(minutes(45));

    expect((await lanekeeper('status')).stdout).toContain('1 message of scans has been failing');
    expect((await lanekeeper('groups show scans p-9')).stdout).toMatch(
      /next attempt is in 4\d min/,
    );
  });

  it('needs attention all the time while it blocks its group', async () => {
    const { local, lanekeeper } = await crashFourTimes({
      poison: 'block',
      retry: { maxAttempts: 2 },
    });
    await local.clock.advance(minutes(95));

    for (let look = 0; look < 24; look++) {
      await local.clock.advance(minutes(10));
      expect((await lanekeeper('status')).stdout).toContain('Group p-9 of scans has been blocked');
    }
  });

  it('does not hide the next failure of its group after it was purged', async () => {
    const { local, dev, lanekeeper } = await crashFourTimes();
    for (const queue of dev.memory.listQueues())
      for (const { id } of queue.messages()) queue.remove(id);
    await local.clock.advance(minutes(1));

    await local.queue('scans.fifo').send('address', { group: 'p-9' });
    await local.clock.advance(seconds(1));

    expect((await lanekeeper('groups show scans p-9')).stdout).toContain('with "TypeError"');
  });

  it('is retried at once, but not while its last attempt may still be running', async () => {
    const { local, crashes, lanekeeper } = await crashFourTimes();

    const early = await lanekeeper('groups retry scans p-9');
    await local.clock.advance(minutes(16));
    const countBefore = crashes.count;
    const later = await lanekeeper('groups retry scans p-9');
    await local.clock.advance(seconds(10));

    expect(early.stdout).toContain('because an attempt may still be running');
    expect(later.stdout).toContain('runs again now');
    expect([countBefore, crashes.count]).toEqual([4, 5]);
  });
});

describe('a dead letter', () => {
  it('is listed with the first line of its error, and shows the rest only for --id', async () => {
    const { local, source, send, lanekeeper } = await startParcels();
    await send('scans');
    await local.clock.advance(hours(1));
    const [letter] = (await listLetters(source, 'scans')).items;

    const list = await lanekeeper('dead-letters list scans');
    const json = await lanekeeper('dead-letters list scans --json');
    const one = await lanekeeper(`dead-letters list scans --id ${letter?.id}`);

    expect(list.stdout).toContain('has no street');
    expect(list.stdout + json.stdout).not.toContain('no city');
    expect(one.stdout).toContain('no city');
  });

  it.each([
    ['TypeError', readAddress],
    ['UND_ERR_SOCKET', dropConnection],
  ])('is called %s as while it failed, and --error takes that name', async (error, fail) => {
    const { local, source, requestIds, send, lanekeeper } = await startParcels(fail);
    await send('scans');
    const failing = await lanekeeper('groups show scans p-9 --json');
    await local.clock.advance(hours(2));

    const [letter] = (await listLetters(source, 'scans')).items;
    const list = await lanekeeper(`dead-letters list scans --error ${error} --id ${letter?.id}`);

    expect(parseJsonLines(failing.stdout)).toMatchObject([{ error }]);
    expect(letter).toMatchObject({ error });
    expect(list.stdout).toContain(`\nrequest id  ${requestIds.get('scans')}\n`);
    expect(list.stdout).toContain('find the log with: lanekeeper status scans');
  });

  it.each([
    ['crashed', crashWorker],
    ['skipped', readAddress],
  ])('that has %s has the request id of its last run', async (error, fail) => {
    const { local, source, requestIds, send, lanekeeper } = await startParcels(fail);
    await send('scans');

    if (error === 'skipped') await lanekeeper('groups skip scans p-9 --yes');
    await local.clock.advance(hours(1));

    expect((await listLetters(source, 'scans')).items).toMatchObject([
      { error, requestId: requestIds.get('scans') ?? 'none' },
    ]);
  });
});
