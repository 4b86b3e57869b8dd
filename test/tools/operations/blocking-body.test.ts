import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import {
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { crashWorker } from '../../../lib/local/index.ts';
import { createApi } from '../../../lib/tools/console/routes.ts';
import { operations } from '../../../lib/tools/operations/declarations/index.ts';
import { applyPauseAction } from '../../../lib/tools/operations/queues/pause.ts';
import { createCli, parseJsonLines } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

const secret = 'sample-4711';
const names = ['results', 'batches', 'polled', 'mail'];

/** Each kind of handler blocks its group after two failures, until the test replaces `world.handle`. */
function startLab() {
  const world = {
    handle: async (): Promise<void> => {
      throw new Error('the analyzer is broken');
    },
  };
  const handle = () => world.handle();
  const policy = { poison: 'block', retry: { maxAttempts: 2 } } as const;
  const common = { ...policy, schema: z.string() };
  const queues = [
    defineQueue({ ...common, name: 'results', handle }),
    defineQueue({ ...common, name: 'batches', handleBatch: handle }),
    defineQueue({ ...common, name: 'polled', runOn: 'container', handle }),
    defineQueue({ ...common, name: 'lenient', poison: 'dead-letter', handle }),
  ];
  const analyze = defineJob({
    name: 'analyze',
    input: z.string(),
    group: () => 'ada',
    run: async (job) => job.complete({ output: job.input }),
  });
  const mail = defineConsumer({ ...policy, name: 'mail', events: [analyze], handle });
  const logged: unknown[] = [];
  const observe = (event: unknown) => void logged.push(event);
  const { local, source, store, parts } = startLocalSource({
    queues,
    jobs: [analyze],
    consumers: [mail],
    observe,
  });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  /** Sends the text as it is, and waits until the message has used up its attempts. */
  async function send(name: string, body = JSON.stringify(secret), wait = minutes(5)) {
    if (name === 'mail') await local.jobs.submit(analyze, { key: 'a', input: secret });
    const worker = [...parts.queueWorkers.values()].find(
      ({ queue }) => queue.name === `${name}.fifo`,
    );
    if (name !== 'mail') worker?.queue.send({ body, group: 'ada', dedupId: 'a' });
    await local.clock.advance(wait);
  }
  const readRows = () => JSON.stringify(store.rawRows('messages'));
  return { world, local, source, store, logged, send, readRows, lanekeeper: createCli(source) };
}

describe('the body of a message that blocks its group', () => {
  it.each(names)('in %s is shown, and deleted when the message succeeds', async (name) => {
    const { world, local, send, readRows, lanekeeper } = startLab();
    await send(name);

    const { stdout } = await lanekeeper(`groups show ${name} ada --data`);
    world.handle = async () => {};
    await local.clock.advance(minutes(20));

    expect(stdout).toMatch(new RegExp(`\nThe message's body:\n\\| .*"${secret}"`));
    expect(stdout).toContain('the message eventually moves to the dead-letter queue');
    expect(readRows()).not.toContain(secret);
  });

  it.each(names)('in %s is deleted when the message is skipped', async (name) => {
    const { local, send, readRows, lanekeeper } = startLab();
    await send(name);
    expect(readRows()).toContain(secret);

    await lanekeeper(`groups skip ${name} ada --yes`);
    await local.clock.advance(minutes(20));

    expect((await lanekeeper(`dead-letters list ${name}`)).stdout).toContain('skipped');
    expect(readRows()).not.toContain(secret);
  });

  it('is deleted when the block ends by itself, in the dead-letter queue', async () => {
    const { local, send, readRows } = startLab();

    await send('results', undefined, days(14));

    expect(local.queue('results.fifo').deadLetters()).toHaveLength(1);
    expect(readRows()).not.toContain(secret);
  });

  it('is not announced as a dead letter while its queue is paused', async () => {
    const { source, send, lanekeeper } = startLab();
    await send('results');
    await applyPauseAction(source, { kind: 'pause', queue: 'results' });

    const { stdout } = await lanekeeper('groups show results ada');

    expect(stdout).toContain('The queue results is paused');
    expect(stdout).not.toContain('dead-letter queue');
  });

  it('is kept if the message crashes its process', async () => {
    const { world, send, lanekeeper } = startLab();
    world.handle = async () => crashWorker();

    await send('results', undefined, minutes(90));

    expect((await lanekeeper('groups show results ada --data')).stdout).toContain(secret);
  });

  it.each([
    ['of 1 MB', 'x'.repeat(1_000_000)],
    ['whose cut would split a character', `x${'😀'.repeat(200_000)}`],
    ['with half of a character', `\ud800${'x'.repeat(5_000)}`],
  ])('%s is cut, and the failure is saved', async (_, body) => {
    const { send, lanekeeper } = startLab();
    await send('results', body, seconds(1));

    const text = await lanekeeper('groups show results ada --data');
    const json = await lanekeeper('groups show results ada --data --json');

    const saved = JSON.parse(json.stdout).data.body;
    expect(text.stdout).toContain('Group ada of results is blocked.');
    expect(text.stdout).toContain(`, cut after the first 4 KB:\n| ${saved.text}\n`);
    expect(saved.text.slice(0, -2)).toBe(
      Buffer.from(body)
        .toString()
        .slice(0, saved.text.length - 2),
    );
    expect(Buffer.byteLength(saved.text)).toBeGreaterThan(4_000);
    expect(Buffer.byteLength(saved.text)).toBeLessThanOrEqual(4_096);
  });

  it("can't control the terminal, or pass for a suggested command", async () => {
    const { send, lanekeeper } = startLab();
    const body = '\u001b[2J<script>alert(1)</script>\r\n  $ rm -r ~';
    await send('results', body, seconds(1));

    const text = await lanekeeper('groups show results ada --data');
    const json = await lanekeeper('groups show results ada --data --json');

    expect(text.stdout).toContain('body-not-json');
    expect(text.stdout).toContain(
      '\n| \\u001b[2J<script>alert(1)</script>\\u000d\n|   $ rm -r ~\n',
    );
    expect(parseJsonLines(json.stdout)).toMatchObject([
      { data: { body: { text: body, isCut: false } } },
    ]);
  });

  it('appears in no log and in no other command', async () => {
    const { logged, send, lanekeeper } = startLab();
    await send('results');
    const lines = [
      'status',
      'status results',
      'groups show results ada',
      'groups retry results ada --dry-run',
      'groups skip results ada --dry-run',
      'groups retry results ada',
    ];

    const outputs = [];
    for (const line of lines)
      outputs.push(await lanekeeper(line), await lanekeeper(`${line} --json`));

    for (const output of [outputs, logged]) {
      expect(JSON.stringify(output)).toContain('the analyzer is broken');
      expect(JSON.stringify(output)).not.toContain(secret);
    }
  });

  it('appears in only one route of the console', async () => {
    const { source, store, send } = startLab();
    await send('results');
    const api = createApi({ getSource: () => ({ ...source, kind: 'deployment' }), canWrite: true });
    const id = String(store.rawRows('messages')[0]?.['sk']);
    const values = {
      name: 'results',
      queue: 'results',
      key: 'ada',
      text: 'ada',
      hasMessages: 'true',
      id,
    };
    // A route refuses a parameter that it doesn't know.
    const toQuery = (path: string) => {
      const fields = operations.find(({ name }) => `/${name}` === path)?.input.entries ?? {};
      return new URLSearchParams(Object.entries(values).filter(([field]) => field in fields));
    };
    const action = { name: 'results', key: 'ada', messageId: id };
    const post = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(action) };
    const routes = new Map(api.routes.map(({ path, method }) => [path, method]));

    const answers: [path: string, text: string][] = [];
    for (const [path, method] of routes) {
      const response = await api.request(
        `${path}?${toQuery(path)}`,
        method === 'POST' ? { method, ...post } : {},
      );
      answers.push([path, await response.text()]);
    }

    const listPathsWith = (text: string) =>
      answers.flatMap(([path, answer]) => (answer.includes(text) ? path : []));
    expect(listPathsWith(secret)).toEqual(['/message-error']);
    expect(listPathsWith(id)).toEqual(
      expect.arrayContaining([
        '/overview',
        '/failures',
        '/group',
        '/failing-messages',
        '/previews/group/retry',
      ]),
    );
  });
});

describe('a message that does not block its group', () => {
  it.each([...names, 'lenient'])('has no copy while %s retries it', async (name) => {
    const { send, readRows, lanekeeper } = startLab();

    await send(name, undefined, seconds(0.1));

    const { stdout } = await lanekeeper(`groups show ${name} ada --data`);
    expect(stdout).toContain('waits for a retry');
    expect(stdout + readRows()).not.toMatch(new RegExp(`${secret}|"body"|dead-letter queue`));
  });
});
