// Turns the calls to the ports into the requests that AWS would ask IAM about.

import type { Backend } from '../../../lib/core/ports/backend.ts';
import type { AccessRequest } from './iam.ts';

const itemActions = { put: 'Put', update: 'Update', delete: 'Delete', check: 'ConditionCheck' };

/** Every other target is a queue. */
const sendActions: Readonly<Record<string, string>> = {
  events: 'sns:Publish',
  bus: 'events:PutEvents',
};

/** The adapter sends this header with every object, as the calls of the deployed stack show. */
const upload = { 's3:ObjectCreationOperation': 'true', 's3:if-none-match': '*' };

/**
 * Calls `record` before each call to a port. A request's `resource` is a logical name: that of a table, an index or a
 * target, the ARN of a queue in memory, or the key of an object.
 */
export function recordRequests(
  backend: Backend,
  record: (request: AccessRequest) => void,
): Backend {
  const { store, bucket, sender, visibility } = backend;
  /** Returns a method that records its requests first. */
  const tap =
    <Args extends unknown[], Result>(
      method: (...args: Args) => Result,
      describe: (...args: Args) => AccessRequest | readonly AccessRequest[],
    ) =>
    (...args: Args) => {
      for (const request of [describe(...args)].flat()) record(request);
      return method(...args);
    };
  const on =
    (action: string) =>
    (resource: string, ..._: unknown[]) => ({ action, resource });
  const onRow = (name: string, resource: string, key: unknown) => ({
    action: `dynamodb:${name}`,
    resource,
    keys: [String(key)],
  });
  return {
    ...backend,
    store: {
      knows: (table) => store.knows(table),
      read: tap(store.read.bind(store), (table, key) => onRow('GetItem', table, key['pk'])),
      scan: tap(store.scan.bind(store), on('dynamodb:Scan')),
      query: tap(store.query.bind(store), (table, { index, pk }) =>
        onRow('Query', index ? `${table}/index/${index}` : table, pk),
      ),
      commit: tap(store.commit.bind(store), (writes) =>
        addJointRequests(
          writes.map(({ kind, table, key }) => onRow(`${itemActions[kind]}Item`, table, key['pk'])),
        ),
      ),
    },
    bucket: {
      name: bucket.name,
      create: tap(bucket.create.bind(bucket), (resource) => ({
        action: 's3:PutObject',
        resource,
        context: upload,
      })),
      head: tap(bucket.head.bind(bucket), on('s3:GetObject')),
      open: tap(bucket.open.bind(bucket), on('s3:GetObject')),
      url: tap(bucket.url.bind(bucket), on('s3:GetObject')),
      list: tap(bucket.list.bind(bucket), on('s3:ListBucket')),
      delete: tap(bucket.delete.bind(bucket), on('s3:DeleteObject')),
    },
    sender: {
      ...sender,
      send: tap(sender.send, (resource) => ({
        action: sendActions[resource] ?? 'sqs:SendMessage',
        resource,
      })),
      countMessages: tap(sender.countMessages, on('sqs:GetQueueAttributes')),
    },
    visibility: {
      changeVisibility: tap(visibility.changeVisibility, on('sqs:ChangeMessageVisibility')),
    },
  };
}

/** AWS doesn't document whether an item of a transaction is checked with its own key or with all keys of its table, so both must pass. */
export function addJointRequests(requests: readonly AccessRequest[]): readonly AccessRequest[] {
  if (requests.length === 1) return requests;
  const listKeys = (table: string) =>
    requests.flatMap(({ resource, keys = [] }) => (resource === table ? keys : []));
  return requests.flatMap((request) => [request, { ...request, keys: listKeys(request.resource) }]);
}
