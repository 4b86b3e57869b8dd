import type { Backend } from '../../core/ports/backend.ts';
import type { QueueAdmin } from '../../core/ports/queue-admin.ts';
import type { TableReference } from '../../core/ports/table.ts';
import type { Instant } from '../../core/time.ts';
import type { Notification } from '../../jobs/steps/waits/notifications.ts';
import type { CheckedRequest } from '../../jobs/submit/job-request.ts';
import type { MemoryStore } from '../../local/dynamodb/memory-store.ts';
import type { MemoryQueue } from '../../local/sqs/fifo-queue.ts';
import type { Catalog } from '../../plan/catalog.ts';

/**
 * The system that the web console and the command line read and change. It is either a deployment, or the local
 * development server that `lanekeeper dev` runs.
 */
export interface Source {
  readonly kind: 'dev' | 'deployment';
  /** The name of the stack or the project. The operator types it to confirm a change that can't be undone. */
  readonly name: string;
  /** Provides the DynamoDB tables, the S3 bucket and the clock. */
  readonly backend: Backend;
  readonly queues: QueueAdmin;
  /** Lists the jobs and queues that exist, with their settings. */
  readonly catalog: Catalog;
  /** The words that start lanekeeper in the user's shell, such as `npx --no-install lanekeeper`. */
  readonly program: string;
  /** The options with which a command reaches this source, such as `--stack shop`. */
  readonly commandOptions: readonly string[];
  /** What the user has passed as `--config`. If absent, commands find the config by its usual name. */
  readonly configPath?: string | undefined;
  /** Absent if the project's config is not loaded. Operators then can't submit or notify a job, or change its input. */
  readonly checks?: JobChecks | undefined;
  /** The project's PostgreSQL database. Absent if the project has none, or if its config is not loaded. */
  readonly database?: Database | undefined;
  /** Where the deployment's AWS resources are. Only an emulator needs an endpoint. Absent for `lanekeeper dev`. */
  readonly aws?: { readonly region: string; readonly endpoint?: string | undefined } | undefined;
  /** Reads the CloudWatch alarms that are firing. Absent if there are no alarms, or if their names are unknown. */
  readonly readAlarms?: (() => Promise<readonly FiringAlarm[]>) | undefined;
  /** Only the console of `lanekeeper dev` has this, and only if `dev` simulates AWS in memory. */
  readonly memory?: Memory | undefined;
}

export interface Memory {
  readonly store: MemoryStore;
  /** The user's own tables. */
  listTables(): readonly TableReference[];
  listQueues(): readonly MemoryQueue[];
}

export interface FiringAlarm {
  /** Such as `shop/Lanekeeper/invoice/Failing`. */
  readonly name: string;
  readonly description: string;
  readonly since: Instant;
}

/**
 * Calls one of the SQL functions in the PostgreSQL schema `lanekeeper`. The call goes through the user's own database
 * client, which may be in another process.
 */
export interface Database {
  call<Result>(name: string, request: object): Promise<Result>;
}

/** The parts of a source that the pages and actions for one job need. */
export type JobSource = Omit<Source, 'queues'>;

/**
 * Validates an operator's input for a job, or a notification for a job, against the job's schemas. The schemas are the
 * user's code, which may run in another process, so arguments and results are plain data. If the data is invalid, both
 * methods throw a Failure whose message says what is wrong.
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
