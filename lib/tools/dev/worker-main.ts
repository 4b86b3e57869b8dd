/*
 * The entry point of the child processes in which `lanekeeper dev` loads the project's code. The dev server starts them
 * in worker-process.ts, and stdin tells each process what to do:
 *
 * - If stdin is empty, the process only loads the config and reports the *plan*, which lists its jobs and queues.
 * - If stdin has a *task* (JSON that says where the queues and tables are), the process also runs the handlers.
 */

import { enableCompileCache, registerHooks } from 'node:module';
import { text } from 'node:stream/consumers';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { decode, encodeAnswer } from '../../aws/dev-client/encoding.ts';
import { isFailure } from '../../core/failures/failure.ts';
import { describeConfig } from '../../plan/config/describe-config.ts';
import { addTenantWorker } from '../../plan/config/tenants.ts';
import { createTopology } from '../../plan/topology.ts';
import { type Claim, requireOwnDatabase } from '../../postgres/database.ts';
import { createJobChecks } from '../operations/jobs/checks.ts';
import { callDatabase } from '../operations/postgres.ts';
import { formatThrown } from './error-text.ts';
import type { DevEvent } from './events.ts';
import { loadConfig, loadWrap } from './load-config.ts';
import type { ProjectCalls, ServerMessage, WorkerMessage } from './worker-process.ts';

const [configFile = ''] = process.argv.slice(2);
const shutdown = new AbortController();

// Ignore Ctrl-C, which reaches this process too, because the dev server decides when this process ends.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => shutdown.abort());
process.on('message', (message: ServerMessage) => {
  if (message.kind === 'stop') shutdown.abort();
});
process.on('disconnect', () => process.exit());
enableCompileCache();
exitWithParent();

const run = await load().catch((error) =>
  send(
    isFailure(error, 'postgres-owned')
      ? { kind: 'database-owned', reason: error.message }
      : { kind: 'failed', reason: formatThrown(error) },
  ),
);
if (run) {
  await run();
  // Exit explicitly, because the project's code may hold connections open. The server ignores the message `done`. We
  // send it because its callback runs only after all of our earlier messages have been sent.
  process.send?.('done', () => process.exit());
}

/**
 * Kills this process if the dev server is gone. The `disconnect` event can't fire while the project's code blocks the
 * event loop, so a separate thread checks every second. Signal 0 only tests whether a process exists.
 */
function exitWithParent(): void {
  const source = `setInterval(() => {
    try { process.kill(${process.ppid}, 0); } catch { process.kill(process.pid, 'SIGKILL'); }
  }, 1000);`;
  new Worker(source, { eval: true, execArgv: [], env: {} }).unref();
}

/** Loads the project's code. If there is a task, this returns the function that runs the handlers. */
async function load() {
  const task = await text(process.stdin);
  const onlyReadsPlan = task === '';
  // run-handlers.ts loads the AWS SDK, which is slow, so we import that file only if we need it.
  const handlers = onlyReadsPlan ? undefined : await import('./run-handlers.ts');
  reportImports();
  const ownConfig = await loadConfig(pathToFileURL(configFile));
  // `engine` adds the queue and the topic of the built-in functions, which keep running even if a reload has removed
  // the last job.
  const plan = createTopology(describeConfig(ownConfig), { engine: true });
  const config = addTenantWorker(ownConfig);
  const wrap = await loadWrap(configFile, config);
  const emit = (event: DevEvent) => send({ kind: 'event', event });
  const settings = {
    ...JSON.parse(task || '{}'),
    config,
    wrap,
    plan,
    signal: shutdown.signal,
    emit,
  };
  const runHandlers = await handlers?.prepareHandlers(settings);
  const database = config.postgres?.['~database'];
  // A PostgreSQL database records which deployed stack owns it. If it has an owner, our workers must not start, because
  // they would take that stack's messages. Without arguments, the SQL function `claim` only returns the owner, and
  // `requireOwnDatabase` throws `postgres-owned` if there is one.
  // We ignore a failed query, because the database may come up later. That is safe, because the code that reads
  // messages from the database checks the owner again with each read.
  if (database && onlyReadsPlan)
    await callDatabase<Claim>(database, 'claim').then(requireOwnDatabase, () => {});
  answerCalls({
    ...createJobChecks(config.jobs ?? []),
    ...(database && { call: (name, request) => database.call(name, request) }),
  });
  send({ kind: 'ready', plan });
  return runHandlers;
}

/**
 * Tells the dev server about each project file that is imported from now on, so that the server can watch it. That
 * includes the files that a handler imports later, while it runs.
 */
function reportImports(): void {
  registerHooks({
    resolve(specifier, context, resolveNext) {
      const result = resolveNext(specifier, context);
      if (result.url.startsWith('file:') && !result.url.includes('/node_modules/'))
        send({ kind: 'imported', file: fileURLToPath(result.url) });
      return result;
    },
  });
}

/**
 * Answers the dev server's requests (`check` messages) for things that need the project's code: validating data against
 * a job's schemas, and calling PostgreSQL through the project's client.
 */
function answerCalls(calls: ProjectCalls): void {
  process.on('message', async (message: ServerMessage) => {
    if (message.kind !== 'check') return;
    const { id, method, args } = message;
    const answer = await encodeAnswer(() => {
      const call = calls[method];
      if (call === undefined)
        throw new TypeError(
          `lanekeeper dev can't query PostgreSQL, because your config doesn't have the setting "postgres". Set it to the result of createPostgres`,
        );
      return Reflect.apply(call, calls, decode<[]>(args));
    });
    send({ kind: 'checked', id, answer });
  });
}

function send(message: WorkerMessage): void {
  process.send?.({ lanekeeper: message }, () => {});
}
