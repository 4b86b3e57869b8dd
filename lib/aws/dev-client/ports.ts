/*
 * Implements our *ports*, the interfaces through which lanekeeper uses DynamoDB, S3 and SQS, for local development.
 * Instead of calling AWS, each method sends an HTTP request to `lanekeeper dev`, a server that simulates AWS.
 *
 * Some methods take a `scope`, which says whether the calling invocation is still active. A scope can't be sent to the
 * server, so we check it here, and send nothing if the invocation has ended.
 */

import type { Backend, DeployedJobs } from '../../core/ports/backend.ts';
import type { Bucket } from '../../core/ports/bucket.ts';
import { checkWrites } from '../../core/ports/check-writes.ts';
import { ensureScopeOpen } from '../../core/ports/invocation-scope.ts';
import type { QueueAdmin } from '../../core/ports/queue-admin.ts';
import type { Receiver } from '../../core/ports/receiver.ts';
import { checkSendRequest, type Sender, type SendResult } from '../../core/ports/sender.ts';
import type { Store } from '../../core/ports/store.ts';
import type { Visibility } from '../../core/ports/visibility.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { targets } from '../../core/stored/names.ts';
import { DevConnection } from './connection.ts';

/** The ports that an app uses. `knows` and `name` are left out, because on-dev.ts provides them without a request. */
export interface DevPorts extends Pick<Backend, 'visibility'> {
  readonly store: Omit<Store, 'knows'>;
  readonly bucket: Omit<Bucket, 'name'>;
  readonly sender: Omit<Sender, 'knows'>;
  /** Asks the server each time, because the list of jobs can change when the server reloads the user's code. */
  readDeployedJobs(): Promise<DeployedJobs>;
}

/**
 * @param url - the server's URL, from the environment variable `LANEKEEPER_DEV`
 * @param deadLetters - the ARN of the handler's own dead-letter queue
 */
export function openDevPorts(url: string, deadLetters?: string): DevPorts {
  const dev = new DevConnection(url);
  return {
    store: createStore(dev),
    bucket: createDevBucket(dev),
    sender: createSender(dev, deadLetters),
    visibility: createVisibility(dev),
    readDeployedJobs: () => dev.call('dev/readDeployedJobs'),
  };
}

function createStore(dev: DevConnection): DevPorts['store'] {
  return {
    read: (...args) => dev.call('store/read', args),
    async commit(writes, scope) {
      // We validate the writes before `dev.call` serializes them. Otherwise an invalid value, such as a function, would
      // cause a serialization error instead of the error that the user would get on AWS.
      checkWrites(writes);
      ensureScopeOpen(scope);
      return dev.call('store/commit', [writes]);
    },
    query: (...args) => dev.iterate('store/query', args),
    scan: (...args) => dev.iterate('store/scan', args),
  };
}

function createDevBucket(dev: DevConnection): DevPorts['bucket'] {
  return {
    // The server keeps the whole object in memory anyway, so we collect the chunks and send them in one request.
    async create(key, source, { scope, ...metadata }) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of source) {
        ensureScopeOpen(scope);
        chunks.push(new Uint8Array(chunk));
      }
      ensureScopeOpen(scope);
      return dev.call('bucket/create', [key, metadata], chunks);
    },
    head: (...args) => dev.call('bucket/head', args),
    open: (...args) => dev.iterate('bucket/open', args),
    url: (...args) => dev.call('bucket/url', args),
    list: (...args) => dev.iterate('bucket/list', args),
    async delete(key, scope) {
      ensureScopeOpen(scope);
      await dev.call('bucket/delete', [key]);
    },
  };
}

function createSender(dev: DevConnection, deadLetters: string | undefined): DevPorts['sender'] {
  // A target names a destination. `targets.deadLetters` is a placeholder for the handler's own dead-letter queue.
  const resolve = (target: string) =>
    target === targets.deadLetters ? (deadLetters ?? target) : target;
  return {
    async send(target, messages, scope) {
      checkSendRequest(messages);
      const failAll = (reason: string) => messages.map(() => ({ kind: 'outage' as const, reason }));
      if (scope?.isOpen() === false) return failAll('the invocation has ended');
      return dev
        .call<readonly SendResult[]>('sender/send', [resolve(target), messages])
        .catch((error: Error) => failAll(error.message));
    },
    countMessages: (target) =>
      dev.call<number>('sender/countMessages', [resolve(target)]).catch(() => undefined),
  };
}

function createVisibility(dev: DevConnection): Visibility {
  return {
    changeVisibility: (queueArn, changes) =>
      dev
        .call<('hidden' | 'lost')[]>('visibility/changeVisibility', [queueArn, changes])
        .catch(() => changes.map(() => 'outage' as const)),
  };
}

/** Creates the port with which a worker process of `lanekeeper dev` polls one queue. */
export function createDevReceiver(
  dev: DevConnection,
  { arn, maxReceiveCount }: Pick<Receiver, 'arn' | 'maxReceiveCount'>,
): Receiver {
  return {
    arn,
    maxReceiveCount,
    visibilityTimeout: durations.workerLease,
    receive: (request) => dev.call('receiver/receive', [arn, request]),
    delete: (handles) => dev.call('receiver/delete', [arn, handles]),
    changeVisibility: (changes) => dev.call('receiver/changeVisibility', [arn, changes]),
  };
}

/** Creates the port with which the command line inspects and manages queues. */
export function createDevQueueAdmin(dev: DevConnection): QueueAdmin {
  return {
    describe: (...args) => dev.call('queues/describe', args),
    receive: (...args) => dev.call('queues/receive', args),
    delete: (...args) => dev.call('queues/delete', args),
    makeVisible: (...args) => dev.call('queues/makeVisible', args),
    listMappings: (...args) => dev.call('queues/listMappings', args),
    listDisabledQueues: (...args) => dev.call('queues/listDisabledQueues', args),
    setMappingEnabled: (...args) => dev.call('queues/setMappingEnabled', args),
  };
}
