import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob, minutes, seconds } from '../../../lib/index.ts';
import { createFolder, type Project, startProject, waitUntil } from './project.ts';

/** The tests submit with this definition. The code that runs is in `copyJobSource`. */
const copyJob = defineJob({
  name: 'copy',
  input: v.object({ text: v.string() }),
  run: () => Promise.reject(new Error('it runs in a worker process')),
});

const copyJobSource = `
  import { setTimeout } from 'node:timers/promises';
  import * as v from 'valibot';
  const copy = defineJob({
    name: 'copy',
    input: v.object({ text: v.string() }),
    async run(job) {
      log('run ' + job.input.text + ' ' + job.generation);
      if (job.input.text === 'slow' && job.generation === 1) await setTimeout(100_000, 0, { signal: job.signal });
      const result = await job.writeFile('copy.txt', job.input.text, { contentType: 'text/plain' });
      return job.complete({ file: result });
    },
  });`;

function submit({ backend }: Project, text: string) {
  return createJobs(backend).submit(copyJob, { key: text, input: { text } });
}

function waitForSuccess({ backend }: Project, key: string) {
  return waitUntil(
    async () => (await createJobs(backend).get(copyJob, key))?.status === 'succeeded',
  );
}

/** Returns the source of a queue. Its default timeout is so long that even a slow machine never reaches it. */
function queueSource(name: string, settings: string, timeout = seconds(120)): string {
  return `defineQueue({ name: '${name}', parse: String, timeout: ${timeout}, ${settings} })`;
}

/** Returns the source of a config whose queues have these settings. */
function configWithQueues(settings: Record<string, string>): string {
  const queues = Object.entries(settings).map(([name, own]) => queueSource(name, own));
  return `export default defineConfig({ queues: [${queues}] });`;
}

/** Returns the source of a `handle` that logs an expression for each message. */
function loggingHandler(expression = 'body'): string {
  return `async handle({ body }) { log(${expression}); }`;
}

/** The source of a `handle` that waits for its abort signal. */
const waitingHandler = `async handle({ body, attempt }, { signal }) {
  log(body + ' attempt ' + attempt);
  await new Promise((resolve) => signal.addEventListener('abort', resolve));
  log('aborted');
  throw signal.reason;
}`;

describe('a dev server with a job and a consumer', () => {
  let project: Project;
  beforeAll(async () => {
    project = await startProject(`${copyJobSource}
      const handle = async ({ type, job }) => log(type + ' ' + job.key);
      const relay = defineConsumer({ name: 'relay', events: copy, handle });
      export default defineConfig({ jobs: [copy], consumers: [relay] });`);
  });
  afterAll(() => project[Symbol.asyncDispose]());

  it('runs a submitted job and delivers its event to the consumer', async () => {
    await submit(project, 'one');

    await waitUntil(() => project.readLog().includes('copy.succeeded one'));
    await waitForSuccess(project, 'one');
    expect(project.readLog()).toEqual(['run one 1', 'copy.succeeded one']);
  });

  it('ends all its processes when it stops', async () => {
    await project.server[Symbol.asyncDispose]();

    const [worker] = project.getEvents('worker-started');
    expect.assert(worker);
    expect(() => process.kill(worker.pid, 0)).toThrow('ESRCH');
    expect(project.getEvents('worker-crashed')).toEqual([]);
  });
});

describe('the arguments of a worker, which other users can read', () => {
  it('do not contain the token', async () => {
    await using project = await startProject(
      configWithQueues({ own: loggingHandler('process.argv') }),
    );

    await project.send('own.fifo', 'A1');

    await waitUntil(() => project.readLog().length > 0);
    expect(project.readLog().join()).toContain('worker-main');
    expect(project.readLog().join()).not.toContain(new URL(project.url).pathname);
  });
});

// These tests mostly wait for timeouts, so they run concurrently.
describe.concurrent('a dev server with failing handlers', { timeout: 180_000 }, () => {
  it('gives a job to another worker when its process is killed', async () => {
    await using project = await startProject(
      `${copyJobSource} export default defineConfig({ jobs: [copy] });`,
    );
    await submit(project, 'slow');
    await waitUntil(() => project.readLog().includes('run slow 1'));

    const [worker] = project.getEvents('worker-started');
    expect.assert(worker);
    process.kill(worker.pid, 'SIGKILL');

    await waitUntil(() => project.readLog().includes('run slow 2'));
    await waitForSuccess(project, 'slow');
    expect(project.readLog()).toEqual(['run slow 1', 'run slow 2']);
    expect(project.getEvents('worker-crashed')).toMatchObject([
      { pid: worker.pid, reason: 'SIGKILL' },
    ]);
  });

  it('kills a worker that blocks at a reload, and runs its message with the new code', async () => {
    const own = `async handle() { log('stuck'); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0); }`;
    await using project = await startProject(configWithQueues({ own }));
    await project.send('own.fifo', 'A1');
    await waitUntil(() => project.readLog().includes('stuck'));

    project.writeConfig(configWithQueues({ own: loggingHandler() }));
    await project.reload();

    await waitUntil(() => project.readLog().includes('A1'));
    expect(project.getEvents('worker-crashed')).toMatchObject([{ reason: 'SIGKILL' }]);
  });

  it('fires a handler’s signal at the timeout, but gives a job its longer timeout', async () => {
    const job = copyJobSource
      .replace('100_000', '6_000')
      .replace('async run', `timeout: ${minutes(15)}, async run`);
    await using project = await startProject(
      `${job} export default defineConfig({ jobs: [copy], queues: [${queueSource('own', waitingHandler, seconds(6))}] });`,
    );

    await Promise.all([submit(project, 'slow'), project.send('own.fifo', 'A1')]);

    await waitForSuccess(project, 'slow');
    await waitUntil(() => project.readLog().includes('aborted'));
    expect(project.readLog().filter((line) => line.startsWith('run'))).toEqual(['run slow 1']);
  });

  it('keeps each group in order across two workers when a message fails', async () => {
    const own = `
      retry: { baseDelay: 1, maxDelay: 1 },
      async handle({ body, attempt }) {
        log(body);
        if (body === 'A1' && attempt === 1) throw new Error('once');
      }`;
    await using project = await startProject(configWithQueues({ own }), { workers: 2 });

    for (const body of ['A1', 'A2', 'B1', 'B2', 'A3']) await project.send('own.fifo', body);

    await waitUntil(() => project.readLog().includes('A3'));
    const readGroup = (group: string) => project.readLog().filter((line) => line.startsWith(group));
    expect(readGroup('A')).toEqual(['A1', 'A1', 'A2', 'A3']);
    expect(readGroup('B')).toEqual(['B1', 'B2']);
  });

  it('reports a handler that can’t be created, and runs the others', async () => {
    const bad = 'concurrency: 0, async handle() {}';
    await using project = await startProject(configWithQueues({ good: loggingHandler(), bad }));

    await project.send('good.fifo', 'A1');

    await waitUntil(() => project.readLog().includes('A1'));
    expect(project.getEvents('load-failed')).toContainEqual({
      kind: 'load-failed',
      name: 'bad',
      reason: expect.stringMatching(/concurrency.*got 0/),
    });
  });
});

describe('a reload', () => {
  const own = loggingHandler();

  it('runs the new code, starts added functions and stops removed ones', async () => {
    await using project = await startProject(
      configWithQueues({ own: loggingHandler(`'old ' + body`), gone: own }),
    );
    await project.send('own.fifo', 'A1');
    await waitUntil(() => project.readLog().length === 1);

    project.writeConfig(configWithQueues({ own: loggingHandler(`'new ' + body`), more: own }));
    await project.reload();
    await project.send('own.fifo', 'A2');
    await project.send('more.fifo', 'M1');

    await waitUntil(() => project.readLog().length === 3);
    expect(project.readLog().toSorted()).toEqual(['M1', 'new A2', 'old A1']);
    expect(project.getEvents('reloaded')).toEqual([
      {
        kind: 'reloaded',
        files: [expect.stringContaining('lanekeeper.config.mjs')],
        added: ['more'],
        removed: ['gone'],
        environment: { LANEKEEPER_DEV: project.url },
      },
    ]);
  });

  it('hands running work to the new workers, and counts no crash or failure', async () => {
    await using project = await startProject(
      `${copyJobSource} export default defineConfig({ jobs: [copy], queues: [${queueSource('own', waitingHandler)}] });`,
    );
    await Promise.all([submit(project, 'slow'), project.send('own.fifo', 'A1')]);
    await waitUntil(() => project.readLog().length === 2);

    await project.reload();

    await waitForSuccess(project, 'slow');
    const readAttempts = () => project.readLog().filter((line) => line.startsWith('A1'));
    await waitUntil(() => readAttempts().length === 2);
    expect(readAttempts()).toEqual(['A1 attempt 1', 'A1 attempt 1']);
    const row = await project.backend.store.read('jobs', jobRowKey(createJobId('copy', 'slow')));
    expect(row).toMatchObject({ generation: 2, crashes: 0, failures: 0 });
    expect(project.getEvents('outcome').filter(({ outcome }) => outcome !== 'succeeded')).toEqual(
      [],
    );
    expect(project.getEvents('worker-crashed')).toEqual([]);
  });

  it('happens only for a file that the code has imported, even if it did so in a handler', async () => {
    const lazy = loggingHandler(`(await import('./text.mjs')).default`);
    await using project = await startProject(configWithQueues({ lazy }));
    await project.save('text.mjs', `export default 'old';`);
    await project.send('lazy.fifo', 'A1');
    await waitUntil(() => project.getEvents('outcome').length === 1);
    expect(project.getEvents('reloaded')).toEqual([]);

    await project.save('text.mjs', `export default 'new';`);
    await project.send('lazy.fifo', 'A2');

    await waitUntil(() => project.readLog().length === 2);
    expect(project.readLog()).toEqual(['old', 'new']);
  });

  it('happens when a missing file is created, and lets the relay reach a new job', async () => {
    const other = `${copyJobSource} const other = defineJob({ name: 'other', input: v.null(), run: async () => {} });`;
    await using project = await startProject(`${other} export default { jobs: [other] };`);
    project.writeConfig(`import './late.mjs'; ${other} export default { jobs: [other, copy] };`);
    await project.reload();
    expect(project.getEvents('reloaded')).toEqual([]);

    await project.save('late.mjs', '');
    await submit(project, 'one');

    await waitForSuccess(project, 'one');
  });

  it('starts nothing if the server stops in the meantime', async () => {
    await using project = await startProject(configWithQueues({ own }));
    project.writeConfig(configWithQueues({ own, late: own }));

    await Promise.all([project.reload(), project.server[Symbol.asyncDispose]()]);

    expect(project.getEvents('reloaded')).toEqual([]);
    expect(project.getEvents('worker-started')).toHaveLength(1);
  });

  it('keeps the old code running and reports the error if the new code can’t be loaded', async () => {
    await using project = await startProject(configWithQueues({ own }));

    project.writeConfig(`throw new Error('half written');`);
    await project.reload();
    await project.send('own.fifo', 'A1');

    await waitUntil(() => project.readLog().includes('A1'));
    expect(project.getEvents('load-failed')).toMatchObject([
      { name: 'config', reason: expect.stringContaining('half written') },
    ]);
    expect(project.server.getLoadState().loadError).toContain('half written');

    project.writeConfig(configWithQueues({ own }));
    await project.reload();
    expect(project.server.getLoadState().loadError).toBeUndefined();
  });

  it('keeps the old workers if the code breaks before the new ones have loaded it', async () => {
    await using project = await startProject(configWithQueues({ own }));
    const breakItself = `appendFileSync(import.meta.filename, 'const = ;');`;

    project.writeConfig(`${configWithQueues({ renamed: own })} ${breakItself}`);
    await project.reload();

    expect(project.getEvents('reloaded')).toEqual([]);
    await project.send('own.fifo', 'A1');
    await waitUntil(() => project.readLog().includes('A1'));
  });

  it('happens once for changes that wait together', async () => {
    await using project = await startProject(configWithQueues({ own }));

    project.writeConfig(configWithQueues({ own, more: own }));
    await Promise.all([project.reload(), project.reload()]);

    expect(project.getEvents('reloaded').map(({ added }) => added)).toEqual([['more']]);
  });
});

describe('a config is rejected', () => {
  it.each([
    ['throws', `throw new Error('not today');`, /not today/],
    ['has no default export', 'export const other = 1;', /must export a config as its default/],
    ['is empty', 'export default defineConfig({});', /needs at least one job, queue or consumer/],
  ])('if it %s', async (_, source, message) => {
    await expect(startProject(source)).rejects.toThrow(message);
  });
});

it('runs the middleware and the observer of wrap, and reloads its file', async () => {
  const formatWrap = (secret: string) => `
    import middy from '@middy/core';
    import { createHandler, onAws } from 'lanekeeper/aws';
    const backend = onAws({ observe: ({ kind }) => console.log('observed', kind) });
    export default (definition) =>
      middy(createHandler(definition, backend)).before(({ context }) => { context.secret = '${secret}'; });`;
  const wrap = join(createFolder(), 'wrap.mjs');
  writeFileSync(wrap, formatWrap('old'));
  const handle = `async handle(_, { lambdaContext }) { log(lambdaContext.secret); throw permanent('refused', 'no'); }`;
  await using project = await startProject(`
    import { permanent } from 'lanekeeper';
    export default { queues: [${queueSource('orders', handle)}], wrap: ${JSON.stringify(wrap)} };`);

  writeFileSync(wrap, formatWrap('new'));
  await project.server.reload([wrap]);
  await project.send('orders.fifo', 'a');

  await waitUntil(() =>
    project.getEvents('output').some(({ line }) => line === 'observed message-dead-lettered'),
  );
  expect(project.readLog()).toEqual(['new']);
});

it('fails the invocation if wrap drops the response', async () => {
  const wrap = join(createFolder(), 'wrap.mjs');
  writeFileSync(
    wrap,
    `import { createHandler } from 'lanekeeper/aws';
    export default (definition) => {
      const handler = createHandler(definition);
      return async (event, context) => { await handler(event, context); };
    };`,
  );
  await using project = await startProject(
    `export default { queues: [${queueSource('orders', 'async handle() {}')}], wrap: ${JSON.stringify(wrap)} };`,
  );

  await project.send('orders.fifo', 'a');

  await waitUntil(() => project.getEvents('invocation-failed').length > 0);
  expect(project.getEvents('invocation-failed')[0]?.reason).toContain(
    '{ batchItemFailures }, got undefined',
  );
});
