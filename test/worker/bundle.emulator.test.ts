import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { createManifest } from '../../lib/plan/manifest.ts';
import { countMessages, createFifoQueue, readQueueArn } from '../aws/support/queues.ts';
import { createTestResources } from '../aws/support/resources.ts';
import { writeProject } from '../infra/project-files.ts';
import { emulatorEndpoint, parseJsonLines, runCli } from '../support/cli.ts';
import { fillPlaceholders } from '../support/placeholders.ts';
import { waitUntil } from '../tools/dev/project.ts';

const files = {
  'orders.ts': `import { once } from 'node:events';
    import { defineQueue, seconds } from 'lanekeeper';
    export const orders = defineQueue({
      name: 'orders',
      runOn: 'container',
      parse: String,
      timeout: seconds(6),
      concurrency: 1,
      retry: { maxAttempts: 1 },
      async handle({ body }, { signal, lambdaContext }) {
        if (process.env.PARTNER === 'hangs') await once(signal, 'abort');
        signal.throwIfAborted();
        console.log('shipped', body, 'with', lambdaContext.secret);
      },
    });`,
  // Like a pool of connections and an error tracker, this keeps the process alive and swallows its errors.
  'wrap.ts': `import middy from '@middy/core';
    import { createHandler } from 'lanekeeper/aws';
    setInterval(() => {}, 1000);
    process.on('uncaughtException', (error) => setTimeout(() => console.log('reported', error.code), 100));
    export default (definition) =>
      middy(createHandler(definition)).before(({ context }) => { context.secret = 'the secret'; });`,
  'lanekeeper.config.ts': `import { orders } from './orders.ts';
    export default { queues: [orders], wrap: 'wrap.ts' };`,
};

/** Builds the project, creates its resources, and fills them into the manifest's variables. */
async function deploy() {
  const cwd = dirname(writeProject(files));
  expect(await runCli(['build'], { cwd })).toMatchObject({ code: 0 });
  const folder = join(cwd, '.lanekeeper/build');
  const { queues, containers, commandLine }: ReturnType<typeof createManifest> = JSON.parse(
    readFileSync(join(folder, 'manifest.json'), 'utf8'),
  );
  const { settings } = await createTestResources();
  const deadLetters = await createFifoQueue();
  const RedrivePolicy = JSON.stringify({
    deadLetterTargetArn: await readQueueArn(deadLetters),
    maxReceiveCount: queues['queue-orders']?.maxReceiveCount,
  });
  const queue = await createFifoQueue({ RedrivePolicy });
  const values: Record<string, string | undefined> = {
    deployment: 'shop',
    'bucket.name': settings.bucket,
    'tables.messages.name': settings.tables?.['messages'],
    'queues.queue-orders.url': queue,
    'deadLetters.queue-orders.url': deadLetters,
  };
  const fill = (variables: Record<string, string> = {}) => ({
    AWS_ENDPOINT_URL: emulatorEndpoint,
    ...fillPlaceholders(variables, (path) => values[path] ?? expect.unreachable(path)),
  });
  const environment = fill(containers['queue-orders']?.environment);
  return {
    queue,
    deadLetters,
    cli: (line: string) => runCli(line.split(' '), { cwd, env: fill(commandLine.environment) }),
    start: (more = {}) =>
      startProcess(join(folder, 'queue-orders/index.mjs'), { ...environment, ...more }),
  };
}

function startProcess(file: string, variables: Record<string, string>) {
  const child = spawn(process.execPath, [file], { env: { ...process.env, ...variables } });
  onTestFinished(() => void child.kill('SIGKILL'));
  const chunks: unknown[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => chunks.push(chunk));
  const result = once(child, 'close').then(([code]) => ({ code, output: chunks.join('') }));
  function stop() {
    child.kill('SIGTERM');
    return result;
  }
  return { result, stop };
}

describe("a container's bundle with wrap and the manifest's variables", () => {
  it('ends a hanging message at its timeout, as a dead letter that the command line lists and redrives', async () => {
    const { queue, deadLetters, cli, start } = await deploy();
    expect(await cli('queues send orders A1 --group A')).toMatchObject({ code: 0 });

    const hanging = start({ PARTNER: 'hangs' });
    await waitUntil(async () => (await countMessages(deadLetters)) === 1);
    expect(await hanging.stop()).toMatchObject({ code: 0 });

    const { stdout } = await cli('dead-letters list orders --json');
    expect(parseJsonLines(stdout)).toHaveLength(1);
    expect(stdout).toContain('timeout');
    expect(await cli('dead-letters redrive orders --yes')).toMatchObject({ code: 0 });

    const healthy = start();
    await waitUntil(async () => (await countMessages(queue)) === 0);
    expect((await healthy.stop()).output).toContain('shipped A1 with the secret');
    expect(await countMessages(deadLetters)).toBe(0);
  });

  it('exits with an error in the service of another definition, after a library has reported it', async () => {
    const { start } = await deploy();

    const { result } = start({ LANEKEEPER_WORKER: 'refunds' });

    expect(await result).toEqual({ code: 1, output: 'reported entry-wrong\n' });
  });
});
