import { setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import pLimit from 'p-limit';
import { formatDeployedJobs } from '../aws/deployed-jobs.ts';
import type { Resources } from '../aws/emulator/create-resources.ts';
import { onAws } from '../aws/on-aws.ts';
import { queueNameFromArn } from '../batch/sqs-messages.ts';
import { systemClock } from '../batch/system-clock.ts';
import { environmentVariables, tables, targets } from '../core/resources.ts';
import type { Backend } from '../ports/backend.ts';
import { runBuiltInFunctions } from './built-in-functions.ts';
import { type DevEvent, toReason } from './events.ts';
import type { DevPlan } from './plan.ts';
import { prepareResources, type ResourceSettings } from './resources.ts';
import { type SourceWatcher, watchSources } from './watch.ts';
import { type ProcessSettings, readPlan, superviseWorker } from './worker-process.ts';

interface DevSettings extends ResourceSettings {
  /** The absolute path of the project's config file. */
  readonly config: string;
  /** The number of worker processes. Races between workers need at least two. */
  readonly workers: number;
  /** Reloads the code when a file changes that it imports. */
  readonly watch?: boolean;
  emit(event: DevEvent): void;
  /** Aborts the start. */
  readonly signal?: AbortSignal;
}

/**
 * Runs a project's handlers in worker processes, on the queues of an AWS emulator.
 *
 * @throws Error if the config can't be loaded or is invalid, AggregateError with all problems of the resources
 */
export async function startDev(settings: DevSettings): Promise<DevServer> {
  const server = new DevServer(settings);
  const stop = () => void server[Symbol.asyncDispose]();
  settings.signal?.addEventListener('abort', stop);
  try {
    await server.start();
    return server;
  } catch (error) {
    await server[Symbol.asyncDispose]();
    throw error;
  } finally {
    settings.signal?.removeEventListener('abort', stop);
  }
}

/** Runs the built-in functions itself, and the project's code in workers, which it replaces at each reload. */
export class DevServer implements AsyncDisposable {
  // `start` sets these three, and each reload replaces them.
  plan!: DevPlan;
  resources!: Resources;
  #backend!: Backend;

  readonly #settings: DevSettings;
  readonly #shutdown = new AbortController();
  readonly #killSwitch = new AbortController();
  readonly #killAllProcesses = (): void => this.#killSwitch.abort();
  readonly #enqueueLoad = pLimit(1);
  readonly #workers = new Set<ReturnType<typeof superviseWorker>>();
  readonly #importedFiles = new Set<string>();
  readonly #changedFiles: string[] = [];
  #hasLoadFailed = false;
  #builtInFunctions: Promise<void> | undefined;
  #watcher: SourceWatcher | undefined;

  constructor(settings: DevSettings) {
    this.#settings = settings;
    // Every worker process listens to this signal.
    setMaxListeners(0, this.#killSwitch.signal);
    process.once('exit', this.#killAllProcesses);
  }

  /** The variables that `onAws()` reads. A reload may change them. */
  get environment(): Readonly<Record<string, string>> {
    return this.#buildEnvironment(this.plan, this.resources);
  }

  /** Starts watching before it loads the code, so an edit during the start causes a reload after it. */
  async start(): Promise<void> {
    const { config, watch, emit } = this.#settings;
    if (watch)
      this.#watcher = await watchSources(
        dirname(config),
        systemClock,
        (files) => void this.reload(files),
        (error) => emit({ kind: 'source-failed', name: 'watch', reason: toReason(error) }),
      );
    await this.#enqueueLoad(() => this.#load());
  }

  /** Loads the project's code again if it imports one of the files. Reloads run in turn, so the latest code wins. */
  reload(changedFiles: readonly string[]): Promise<void> {
    const { emit } = this.#settings;
    this.#changedFiles.push(...changedFiles);
    return this.#enqueueLoad(async () => {
      if (!this.#changedFiles.splice(0).some((file) => this.#mayBeImported(file))) return;
      try {
        const oldNames = this.#listQueueNames();
        await this.#load();
        const newNames = this.#listQueueNames();
        const added = newNames.filter((name) => !oldNames.includes(name));
        const removed = oldNames.filter((name) => !newNames.includes(name));
        emit({ kind: 'reloaded', added, removed, environment: this.environment });
      } catch (error) {
        this.#hasLoadFailed = true;
        if (!this.#shutdown.signal.aborted)
          emit({ kind: 'load-failed', name: 'config', reason: toReason(error) });
      }
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#shutdown.abort();
    await this.#watcher?.[Symbol.asyncDispose]();
    await Promise.all([this.#stopWorkers(), this.#builtInFunctions]);
    // A process may still be reading the plan.
    this.#killAllProcesses();
    process.off('exit', this.#killAllProcesses);
  }

  /** Broken code may lack a file that doesn't exist yet, and Node reports no imports before version 22.15. */
  #mayBeImported(file: string): boolean {
    return this.#importedFiles.has(file) || this.#hasLoadFailed || this.#importedFiles.size === 0;
  }

  #listQueueNames(): readonly string[] {
    return Object.values(this.resources.queues).map(({ arn }) => queueNameFromArn(arn));
  }

  /** Leaves the old workers alone until the new code has loaded and its resources exist. */
  async #load(): Promise<void> {
    const { endpoint, emit } = this.#settings;
    const { signal } = this.#shutdown;
    this.#importedFiles.clear();
    this.#hasLoadFailed = false;
    const plan = await readPlan(this.#buildProcessSettings({ AWS_ENDPOINT_URL: endpoint }));
    const resources = await prepareResources(plan, this.#settings);
    signal.throwIfAborted();
    this.#backend = onAws({
      tables: resources.tables,
      bucket: resources.bucket,
      targets: resources.targets,
      jobs: formatDeployedJobs(plan.deployedJobs),
      endpoint,
    });

    if (plan.jobs.length > 0)
      this.#builtInFunctions ??= runBuiltInFunctions({
        endpoint,
        jobsTable: resources.tables[tables.jobs] ?? '',
        wakeUpQueueUrl: resources.queues[targets.wakeUps]?.url ?? '',
        getBackend: () => this.#backend,
        signal,
        emit,
      });
    await this.#replaceWorkers(plan, resources);
    signal.throwIfAborted();
    this.plan = plan;
    this.resources = resources;
  }

  /** The new workers can fail although the plan was read, because the user may have saved again since then. */
  async #replaceWorkers(plan: DevPlan, resources: Resources): Promise<void> {
    const oldWorkers = [...this.#workers];
    const { workers: length } = this.#settings;
    const settings = this.#buildProcessSettings(this.#buildEnvironment(plan, resources));
    const workers = Array.from({ length }, (_, index) =>
      superviseWorker(settings, { resources, runsSchedules: index === 0 }),
    );
    for (const worker of workers) this.#workers.add(worker);
    const starts = await Promise.all(workers.map(({ firstStart }) => firstStart));
    if (starts.every(Boolean)) return this.#stopWorkers(oldWorkers);
    await this.#stopWorkers(workers);
    throw new Error('a new worker did not start, for the reason above');
  }

  async #stopWorkers(workers = [...this.#workers]): Promise<void> {
    await Promise.all(workers.map((worker) => worker.stop()));
    for (const worker of workers) this.#workers.delete(worker);
  }

  #buildEnvironment(plan: DevPlan, resources: Resources): Record<string, string> {
    return {
      AWS_ENDPOINT_URL: this.#settings.endpoint,
      [environmentVariables.tables]: JSON.stringify(resources.tables),
      [environmentVariables.bucket]: resources.bucket,
      [environmentVariables.targets]: JSON.stringify(resources.targets),
      [environmentVariables.jobs]: JSON.stringify(formatDeployedJobs(plan.deployedJobs)),
    };
  }

  #buildProcessSettings(variables: DevSettings['env']): ProcessSettings {
    const { config, env, emit } = this.#settings;
    const onImport = (file: string): void => {
      this.#importedFiles.add(file);
      this.#watcher?.add(file);
    };
    return {
      config,
      env: { ...env, ...variables },
      signal: this.#killSwitch.signal,
      emit,
      onImport,
    };
  }
}
