/*
 * The server behind `lanekeeper dev`. This process runs lanekeeper's built-in functions, such as the relay that
 * publishes events. The project's own code runs in worker processes, because Node.js can't unload a module to reload
 * it.
 *
 * Loading the code, at the start and after each edit, has three steps:
 * 1. A short-lived process reads the config and returns the *plan*, which lists the project's jobs and queues.
 * 2. We create the missing queues and tables, in memory or in an emulator. These resources are the *deployment*.
 * 3. We start new workers, and stop the old workers only once all the new ones have loaded the code.
 */

import { once, setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import pLimit from 'p-limit';
import { isFailure, unavailable } from '../../core/failures/failure.ts';
import { systemClock } from '../../core/invocation/system-clock.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { formatCollectionName } from '../../core/stored/schedule-keys.ts';
import type { Instant } from '../../core/time.ts';
import { createEngine } from '../../jobs/engine/create-engine.ts';
import { noteJobName } from '../../jobs/outbox/undeployed-jobs.ts';
import { createCatalog } from '../../plan/catalog.ts';
import type { Topology } from '../../plan/topology.ts';
import { isQueueOrConsumer } from '../operations/catalog.ts';
import { formatError } from '../operations/format.ts';
import type { Source } from '../operations/source.ts';
import { runBuiltInFunctions } from './built-in-functions.ts';
import { readDotEnv } from './dot-env.ts';
import type { DevEvent } from './events.ts';
import type { Deployment, Services, Variables } from './services.ts';
import { type SourceWatcher, watchSources } from './watch.ts';
import { type ProcessSettings, readPlan, superviseWorker } from './worker-process.ts';

export interface DevSettings extends Pick<Source, 'program' | 'configPath'> {
  readonly services: Services;
  readonly env: ProcessSettings['env'];
  /** A `.env` file that is read again at each load. A variable in `env` overrides the file's value. @default none */
  readonly dotEnvFile?: string;
  /** The absolute path of the project's config file. */
  readonly config: string;
  /** The number of worker processes. Races between workers need at least two. */
  readonly workers: number;
  /** Whether to reload the code when `dotEnvFile` or one of the imported files changes. */
  readonly watch?: boolean;
  emit(event: DevEvent): void;
  /** Aborts the start. */
  readonly signal?: AbortSignal;
}

/** Describes the version of the project's code that the workers are running. */
interface LoadedCode {
  readonly plan: Topology;
  readonly deployment: Deployment;
  /**
   * Lets the web console use the project's code, by calling a worker. `checks` validates data against a job's
   * schemas, and `database` calls PostgreSQL through the project's client.
   */
  readonly workerCalls: Pick<Source, 'checks' | 'database'>;
  readonly loadedAt: Instant;
}

export class DevServer implements AsyncDisposable {
  readonly #settings: DevSettings;
  readonly #shutdown = new AbortController();
  /** Fires when the code has loaded successfully for the first time, or at the shutdown. */
  readonly #startFinished = new AbortController();
  /** Aborting this kills all of our child processes immediately. */
  readonly #killSwitch = new AbortController();
  readonly #killAllProcesses = (): void => this.#killSwitch.abort();
  /** Runs one load at a time, so that the latest code is loaded last. */
  readonly #enqueueLoad = pLimit(1);
  readonly #workers = new Set<ReturnType<typeof superviseWorker>>();
  readonly #importedFiles = new Set<string>();
  readonly #changedFiles: string[] = [];
  /** The reasons why the newest code, or one of its handlers, could not be loaded. */
  readonly #loadErrors = new Set<string>();
  /** Whether the latest load has failed, and we are waiting for the user to save a fix. */
  #isWaitingForFix = false;
  #loaded: LoadedCode | undefined;
  /**
   * The deployment that the built-in functions use. A reload updates it earlier than `#loaded`, because a new worker
   * may immediately submit a newly added job, and the relay must then know that job's queue.
   */
  #newestDeployment!: Deployment;
  #builtInFunctions: Promise<void> | undefined;
  #watcher: SourceWatcher | undefined;

  constructor(settings: DevSettings) {
    const emit = (event: DevEvent): void => {
      if (event.kind === 'load-failed') this.#loadErrors.add(event.reason);
      settings.emit(event);
    };
    this.#settings = { ...settings, emit };
    // Each child process adds a listener to this signal, so turn off Node's warning about too many listeners.
    setMaxListeners(0, this.#killSwitch.signal);
    process.once('exit', this.#killAllProcesses);
  }

  /** @throws Failure `dev-starting` until the first workers run */
  get loaded(): LoadedCode {
    if (this.#loaded !== undefined) return this.#loaded;
    throw unavailable('dev-starting', 'lanekeeper dev is still loading your code. Try again');
  }

  /** Returns the object through which the web console reads and changes this server's data. */
  createSource(name: string): Source {
    const { plan, deployment, workerCalls } = this.loaded;
    const { backend, queues, resources } = deployment;
    const catalog = createCatalog(plan, ({ localName }) => resources.queues[localName]?.arn ?? '');
    const { program, configPath } = this.#settings;
    const style = { program, configPath, commandOptions: [] };
    return { kind: 'dev', name, backend, queues, catalog, ...workerCalls, ...style };
  }

  getLoadState() {
    const loadError = [...this.#loadErrors].join('\n\n') || undefined;
    return { loadedAt: this.#loaded?.loadedAt, loadError };
  }

  /**
   * Loads the code for the first time. If the code is broken and `watch` is on, this waits until an edit fixes it. We
   * start watching before we load, so that an edit during the first load causes a reload afterwards.
   *
   * @throws Error if the config can't be loaded and `watch` is off
   * @throws Failure if the resources can't be created, or if the PostgreSQL database belongs to a deployed stack
   */
  async start(): Promise<void> {
    const { config, dotEnvFile, watch, emit, signal } = this.#settings;
    const stop = () => void this[Symbol.asyncDispose]();
    signal?.addEventListener('abort', stop);
    try {
      if (watch)
        this.#watcher = await watchSources(
          dirname(config),
          systemClock,
          (files) => void this.reload(files),
          (error) => emit({ kind: 'source-failed', name: 'watch', reason: formatError(error) }),
        );
      if (dotEnvFile !== undefined) this.#watcher?.poll(dotEnvFile);
      signal?.throwIfAborted();
      await this.#enqueueLoad(() => this.#load()).catch(async (error: unknown) => {
        if (!watch || !this.#isWaitingForFix) throw error;
        this.#reportLoadFailure(error);
        const ended = this.#startFinished.signal;
        if (!ended.aborted) await once(ended, 'abort');
        this.#shutdown.signal.throwIfAborted();
      });
    } finally {
      signal?.removeEventListener('abort', stop);
    }
  }

  /** Loads the project's code again, if one of the changed files may affect it. */
  reload(changedFiles: readonly string[]): Promise<void> {
    const { dotEnvFile, emit } = this.#settings;
    this.#changedFiles.push(...changedFiles);
    return this.#enqueueLoad(async () => {
      // Take all the changes so far, including those of later calls that are still waiting for their turn.
      const files = [...new Set(this.#changedFiles.splice(0))].filter(
        (file) => file === dotEnvFile || this.#mayBeImported(file),
      );
      if (files.length === 0) return;
      const oldPlan = this.#loaded?.plan;
      try {
        await this.#load();
      } catch (error) {
        return this.#reportLoadFailure(error);
      }
      // Without an old plan, this was the first successful load, which is not reported as a reload.
      if (oldPlan === undefined) return;
      const { plan, deployment } = this.loaded;
      const [oldNames, newNames] = [listWorkNames(oldPlan), listWorkNames(plan)];
      const added = newNames.filter((name) => !oldNames.includes(name));
      const removed = oldNames.filter((name) => !newNames.includes(name));
      emit({ kind: 'reloaded', files, added, removed, environment: deployment.environment });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#shutdown.abort();
    this.#startFinished.abort();
    await this.#watcher?.[Symbol.asyncDispose]();
    await Promise.all([this.#stopWorkers(), this.#builtInFunctions]);
    // The workers have stopped, but the process that reads the config may still be running.
    this.#killAllProcesses();
    process.off('exit', this.#killAllProcesses);
  }

  /**
   * Returns whether the code may depend on a file. We assume that it does after a failed load, because the fix may be a
   * new file that the code couldn't import.
   */
  #mayBeImported(file: string): boolean {
    return this.#importedFiles.has(file) || this.#isWaitingForFix;
  }

  #reportLoadFailure(error: unknown): void {
    this.#isWaitingForFix = true;
    if (!this.#shutdown.signal.aborted)
      this.#settings.emit({ kind: 'load-failed', name: 'config', reason: formatError(error) });
  }

  /** Runs the three steps that are listed at the top of this file. */
  async #load(): Promise<void> {
    const { services, emit } = this.#settings;
    const { signal } = this.#shutdown;
    this.#importedFiles.clear();
    this.#isWaitingForFix = false;
    this.#loadErrors.clear();
    const plan = await readPlan(this.#buildProcessSettings(services.environment)).catch(
      (error: unknown) => {
        // `postgres-owned` means that the database belongs to a deployed stack. Its address usually comes from an
        // environment variable, so no edit of the code would help. `start` then throws instead of waiting for a fix.
        this.#isWaitingForFix = !isFailure(error, 'postgres-owned');
        throw error;
      },
    );
    const deployment = await services.deploy(plan);
    signal.throwIfAborted();
    this.#newestDeployment = deployment;
    // The console finds the jobs and schedules of a removed definition by these notes. The timer writes them too, but
    // only once a minute, and a developer can add and remove a definition in less time.
    const engine = createEngine(deployment.backend);
    const names = plan.jobs.flatMap(({ name, hasDynamicSchedules }) =>
      hasDynamicSchedules ? [name, formatCollectionName(name)] : [name],
    );
    await Promise.all(names.map((name) => noteJobName(engine, name)));

    const getDeployment = () => this.#newestDeployment;
    if (plan.jobs.length > 0)
      this.#builtInFunctions ??= runBuiltInFunctions({ getDeployment, signal, emit });
    await this.#replaceWorkers(plan, deployment);
    signal.throwIfAborted();
    this.#startFinished.abort();
  }

  /**
   * Starts new workers, and stops the old ones if all the new ones load the code. A new worker can fail even though the
   * config has just loaded, because the user may have saved another edit since then.
   */
  async #replaceWorkers(plan: Topology, deployment: Deployment): Promise<void> {
    const oldWorkers = [...this.#workers];
    const { workers: workerCount, services } = this.#settings;
    const { resources, environment } = deployment;
    const settings = this.#buildProcessSettings(environment);
    const devUrl = environment[environmentVariables.dev];
    const workers = Array.from({ length: workerCount }, (_, index) =>
      superviseWorker(settings, { resources, devUrl, runsSchedules: index === 0 }),
    );
    for (const worker of workers) this.#workers.add(worker);
    const starts = await Promise.all(workers.map(({ firstStart }) => firstStart));
    if (starts.every(Boolean)) {
      const [first] = workers;
      const workerCalls = {
        checks: first?.checks,
        database: plan.postgres ? first?.database : undefined,
      };
      this.#loaded = { plan, deployment, workerCalls, loadedAt: systemClock.now() };
      return this.#stopWorkers(oldWorkers);
    }
    await this.#stopWorkers(workers);
    // The old workers keep running, so deploy their plan again to restore the queues that the new plan has removed.
    if (this.#loaded) this.#newestDeployment = await services.deploy(this.#loaded.plan);
    this.#isWaitingForFix = true;
    throw new Error('a new worker did not start, for the reason above');
  }

  async #stopWorkers(workers = [...this.#workers]): Promise<void> {
    await Promise.all(workers.map((worker) => worker.stop()));
    for (const worker of workers) this.#workers.delete(worker);
  }

  #buildProcessSettings(variables: Variables): ProcessSettings {
    const { config, env, dotEnvFile, emit } = this.#settings;
    const onImport = (file: string): void => {
      this.#importedFiles.add(file);
      this.#watcher?.add(file);
    };
    const fileVariables = dotEnvFile === undefined ? {} : readDotEnv(dotEnvFile);
    return {
      config,
      env: { ...fileVariables, ...env, ...variables },
      signal: this.#killSwitch.signal,
      emit,
      onImport,
    };
  }
}

/** Lists the names of the jobs, queues and consumers. */
function listWorkNames({ jobs, queues }: Topology): readonly string[] {
  return [...jobs, ...queues.filter(isQueueOrConsumer)].map(({ name }) => name);
}
