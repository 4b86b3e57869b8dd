import type { DynamoDBStreamEvent } from 'aws-lambda';
import type { Backend } from '../../core/ports/backend.ts';
import type { QueueAdmin } from '../../core/ports/queue-admin.ts';
import type { Receiver } from '../../core/ports/receiver.ts';
import type { Topology } from '../../plan/topology.ts';
import type { Resources } from './emulator/create-resources.ts';
import type { DevEvent } from './events.ts';

export type Variables = Readonly<Record<string, string>>;

/** The tables, bucket and queues of `lanekeeper dev`: in its own memory, or in an emulator. */
export interface Services {
  /**
   * The variables for the process that reads the config. Its code may call `onAws()`, which must not reach the real
   * AWS.
   */
  readonly environment: Variables;
  /** Creates the resources that are missing, and keeps the data of all others. */
  deploy(plan: Topology): Promise<Deployment>;
}

/** The resources of one plan. */
export interface Deployment {
  readonly resources: Resources;
  /** The variables that `onAws()` reads. */
  readonly environment: Variables;
  readonly backend: Backend;
  readonly queues: QueueAdmin;
  /** Passes the changes of jobs to the relay, until the signal fires. */
  readStream(reader: StreamReader): Promise<void>;
  openWakeUps(signal: AbortSignal): Promise<Receiver>;
}

export interface StreamReader {
  invoke(event: DynamoDBStreamEvent): Promise<unknown>;
  readonly signal: AbortSignal;
  emit(event: DevEvent): void;
}
