import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { startDev } from '../../lib/dev/dev.ts';
import type { DevEvent } from '../../lib/dev/events.ts';
import { compileCacheEnv, emulatorEndpoint } from '../support/cli.ts';

export type Project = Awaited<ReturnType<typeof startProject>>;

const defaults = { workers: 1 };

/** Starts a dev server for the given source of a config. That source can call `log(line)`, which `readLog` returns. */
export async function startProject(source: string, settings: Partial<typeof defaults> = {}) {
  const { folder, removeFolder } = createProjectFolder();
  const config = join(folder, 'lanekeeper.config.mjs');
  const logFile = join(folder, 'log');
  const preamble = `
    import { appendFileSync } from 'node:fs';
    import { defineConfig, defineConsumer, defineJob, defineQueue, defineTable } from 'lanekeeper';
    const log = (line) => appendFileSync(${JSON.stringify(logFile)}, line + '\\n');`;
  const writeConfig = (text: string) => writeFileSync(config, `${preamble}\n${text}`);
  writeFileSync(logFile, '');
  writeConfig(source);

  const events: DevEvent[] = [];
  const env = {
    ...process.env,
    ...compileCacheEnv,
    NODE_OPTIONS: '--conditions=lanekeeper-source',
  };
  const prefix = `dev-${randomUUID().slice(0, 8)}`;
  const server = await startDev({
    ...defaults,
    ...settings,
    config,
    env,
    endpoint: emulatorEndpoint,
    prefix,
    emit: (event) => events.push(event),
  }).catch((error: unknown) => {
    removeFolder();
    throw error;
  });

  const { tables, bucket, targets } = server.resources;
  const sqs = new SQSClient({});
  return {
    server,
    prefix,
    reload: () => server.reload([config]),
    /** Writes a file next to the config, and tells the server as its watcher would. */
    save(name: string, text: string) {
      writeFileSync(join(folder, name), text);
      return server.reload([join(folder, name)]);
    },
    writeConfig,
    backend: onAws({ tables, bucket, targets, observe: () => {} }),
    readLog: () => readFileSync(logFile, 'utf8').split('\n').slice(0, -1),
    getEvents: <Kind extends DevEvent['kind']>(kind: Kind) =>
      events.filter((event): event is DevEvent & { kind: Kind } => event.kind === kind),
    send: (queue: string, body: string, groupId = body.charAt(0)) =>
      sqs.send(
        new SendMessageCommand({
          QueueUrl: server.resources.queues[queue]?.url,
          MessageBody: body,
          MessageGroupId: groupId,
          MessageDeduplicationId: body,
        }),
      ),
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      removeFolder();
    },
  };
}

/** Returns the source of a config whose FIFO queues do nothing. It works in any folder. */
export function configWithIdleQueues(...names: readonly string[]): string {
  const library = new URL('../../lib/queue/define-queue.ts', import.meta.url);
  return `
    import { defineQueue as defineIdleQueue } from '${library}';
    const idle = (name) => defineIdleQueue({ name, parse: String, async handle() {} });
    export default { queues: ${JSON.stringify(names)}.map(idle) };`;
}

/** Creates a folder inside this package, so that its files can import `lanekeeper`. */
export function createProjectFolder() {
  mkdirSync('.lanekeeper', { recursive: true });
  const folder = mkdtempSync(resolve('.lanekeeper', 'test-'));
  return { folder, removeFolder: () => rmSync(folder, { recursive: true, force: true }) };
}

export async function waitUntil(condition: () => unknown): Promise<void> {
  await vi.waitUntil(condition, { timeout: 120_000 });
}
