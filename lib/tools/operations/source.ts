import type { Backend } from '../../core/ports/backend.ts';
import type { QueueAdmin } from '../../core/ports/queue-admin.ts';
import type { Instant } from '../../core/time.ts';
import type { Notification } from '../../jobs/steps/waits/notifications.ts';
import type { CheckedRequest } from '../../jobs/submit/job-request.ts';
import type { Catalog } from '../../plan/catalog.ts';

/** What the console and the command line read and change: `lanekeeper dev` or a deployment. */
export interface Source {
  readonly kind: 'dev' | 'deployment';
  /** The name of the stack or the project. The operator types it to confirm a change that can't be undone. */
  readonly name: string;
  readonly backend: Backend;
  readonly queues: QueueAdmin;
  readonly catalog: Catalog;
  /** The words that start lanekeeper in the user's shell, such as `npx --no-install lanekeeper`. */
  readonly program: string;
  /** The options with which a command reaches this source, such as `--stack shop`. */
  readonly commandOptions: readonly string[];
  /** What the user has passed as `--config`. @default commands find the config by its usual name */
  readonly configPath?: string | undefined;
  /** @default nothing can be submitted, notified or corrected, because the project's config is not loaded */
  readonly checks?: JobChecks | undefined;
  /** @default PostgreSQL is not read, because the project has none, or its config is not loaded */
  readonly database?: Database | undefined;
  /** Where its resources are. Only an emulator needs an endpoint. @default they belong to `dev` */
  readonly aws?: { readonly region: string; readonly endpoint?: string | undefined } | undefined;
  /** @default there are no alarms, or their names are unknown */
  readonly readAlarms?: (() => Promise<readonly FiringAlarm[]>) | undefined;
}

export interface FiringAlarm {
  /** Such as `shop/Lanekeeper/invoice/Failing`. */
  readonly name: string;
  readonly description: string;
  readonly since: Instant;
}

/** Calls a function of the schema `lanekeeper` through the user's client, which may be in another process. */
export interface Database {
  call<Result>(name: string, request: object): Promise<Result>;
}

/** The parts of a source that the pages and actions for one job need. */
export type JobSource = Omit<Source, 'queues'>;

/**
 * Checks data against the schemas of a job. That runs the user's code, which may be in another process, so arguments
 * and results are plain data. Both methods throw a Failure whose message says what is wrong.
 */
export interface JobChecks {
  checkRequest(
    jobName: string,
    request: { readonly key: string; readonly input: unknown },
  ): Promise<CheckedRequest>;
  checkNotification(
    jobName: string,
    request: { readonly name: string; readonly id: string; readonly data: unknown },
  ): Promise<Notification>;
}
