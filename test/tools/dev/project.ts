import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { onTestFinished, vi } from 'vitest';
import {
  type DevConsoleSettings,
  startDevWithConsole,
} from '../../../lib/tools/cli/project/dev-console.ts';
import type { DevEvent } from '../../../lib/tools/dev/events.ts';
import { compileCacheEnv } from '../../support/cli.ts';
import { createSqsClient } from './services.ts';

export type Project = Awaited<ReturnType<typeof startProject>>;

/** Starts a dev server for the given source of a config. That source can call `log(line)`, which `readLog` returns. */
export async function startProject(source: string, settings: Partial<DevConsoleSettings> = {}) {
  const { folder, removeFolder } = createProjectFolder();
  const config = join(folder, 'lanekeeper.config.mjs');
  const logFile = join(folder, 'log');
  const preamble = `
    import { appendFileSync } from 'node:fs';
    import { defineConfig, defineConsumer, defineJob, defineQueue, defineTable } from 'lanekeeper';
    const log = (line) => appendFileSync(${JSON.stringify(logFile)}, line + '\\n');`;
  const writeSource = (text: string) => writeFileSync(config, `${preamble}\n${text}`);
  writeFileSync(logFile, '');
  writeSource(source);

  const events: DevEvent[] = [];
  const env = {
    ...process.env,
    ...compileCacheEnv,
    NODE_OPTIONS: '--conditions=lanekeeper-source',
  };
  const running = await startDevWithConsole({
    program: 'lanekeeper',
    workers: 1,
    ...settings,
    config,
    env,
    emit: (event) => events.push(event),
  }).catch((error: unknown) => {
    removeFolder();
    throw error;
  });

  const { server, url } = running;
  const sqs = createSqsClient();
  return {
    server,
    url,
    reload: () => server.reload([config]),
    /** Writes a file next to the config, and tells the server as its watcher would. */
    save(name: string, text: string) {
      writeFileSync(join(folder, name), text);
      return server.reload([join(folder, name)]);
    },
    writeConfig: writeSource,
    backend: server.loaded.deployment.backend,
    readLog: () => readFileSync(logFile, 'utf8').split('\n').slice(0, -1),
    getEvents: <Kind extends DevEvent['kind']>(kind: Kind) =>
      events.filter((event): event is DevEvent & { kind: Kind } => event.kind === kind),
    send: (queue: string, body: string, groupId = body.charAt(0)) =>
      sqs.send(
        new SendMessageCommand({
          QueueUrl: server.loaded.deployment.resources.queues[queue]?.url,
          MessageBody: body,
          MessageGroupId: groupId,
          MessageDeduplicationId: body,
        }),
      ),
    async [Symbol.asyncDispose]() {
      await running[Symbol.asyncDispose]();
      removeFolder();
    },
  };
}

/** Returns the source of a config whose FIFO queues do nothing. It works in any folder. */
export function configWithIdleQueues(...names: readonly string[]): string {
  const library = new URL('../../../lib/queues/define-queue.ts', import.meta.url);
  return `
    import { defineQueue as defineIdleQueue } from '${library}';
    const idle = (name) => defineIdleQueue({ name, parse: String, async handle() {} });
    export default { queues: ${JSON.stringify(names)}.map(idle) };`;
}

/** Creates a folder inside this package, so that its files can import `lanekeeper`. */
function createProjectFolder() {
  mkdirSync('.lanekeeper', { recursive: true });
  const folder = mkdtempSync(resolve('.lanekeeper', 'test-'));
  return { folder, removeFolder: () => rmSync(folder, { recursive: true, force: true }) };
}

export async function waitUntil(condition: () => unknown): Promise<void> {
  await vi.waitUntil(condition, { timeout: 120_000 });
}

export function createFolder(config?: string): string {
  const { folder, removeFolder } = createProjectFolder();
  onTestFinished(removeFolder);
  if (config !== undefined) writeConfig(folder, config);
  return folder;
}

export function writeConfig(folder: string, config: string): void {
  writeFileSync(join(folder, 'lanekeeper.config.ts'), config);
}

export function configWithJobs(...names: readonly string[]): string {
  return `
    import { defineConfig, defineJob } from 'lanekeeper';
    import * as v from 'valibot';
    const job = (name: string) => defineJob({ name, input: v.object({}), run: async () => {} });
    export default defineConfig({ jobs: ${JSON.stringify(names)}.map(job) });`;
}

/** A killed process counts as alive until its parent has collected its exit status. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
