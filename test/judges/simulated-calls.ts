// Runs seeds of the fault simulation, and records each call to a port with the function that made it.

import { AsyncLocalStorage } from 'node:async_hooks';
import { createPlan, type Scenario } from '../../lib/local/simulation/plan.ts';
import { runPlan } from '../../lib/local/simulation/run.ts';
import type { Backend } from '../../lib/ports/backend.ts';
import type { Action } from '../simulation/scenario/actions.ts';
import { scenario } from '../simulation/scenario/scenario.ts';
import { addJointRequests } from '../stacks/sdk-calls.ts';
import type { AccessRequest } from './iam.ts';

/** Its `resource` is a logical name: that of a table, an index, a target or a queue, or the key of an object. */
export interface SimulatedCall extends AccessRequest {
  /** The name of a function in `startLocal`, `caller` or `postgres`. */
  readonly by: string;
}

/** The other actions play an operator, or a worker that has gone astray. */
const actionsOfCallers = [
  'submit',
  'submit-many',
  'notify',
  'cancel',
  'retry',
  'force-retry',
  'read',
];

/** Returns one call of each kind. Calls are of one kind if they differ only in hashes, ULIDs and numbers. */
export async function recordSimulatedCalls(
  seeds: readonly number[],
): Promise<readonly SimulatedCall[]> {
  const calls = new Map<string, SimulatedCall>();
  const currentAction = new AsyncLocalStorage<Action>();
  const watched: Scenario<Action> = {
    ...scenario,
    start(local) {
      const instance = scenario.start(local);
      const perform = instance.perform.bind(instance);
      instance.perform = (action) => currentAction.run(action, perform, action);
      return instance;
    },
  };
  const wrapBackend = (backend: Backend, name: string) =>
    recordRequests(backend, (request) => {
      for (const by of name === 'outside' ? listCallers(currentAction.getStore()) : [name])
        calls.set(toKind({ ...request, by }), { ...request, by });
    });

  for (const seed of seeds) {
    const { violation } = await runPlan(watched, createPlan(scenario, seed), wrapBackend);
    if (violation !== undefined) throw new Error(`seed ${seed}: ${violation}`);
  }
  return [...calls.values()];
}

/** A submission without an early send takes the same path as one from the outbox of PostgreSQL. */
function listCallers(action: Action | undefined): readonly string[] {
  if (action?.kind === 'submit' && !action.sendsEarly) return ['caller', 'postgres'];
  return actionsOfCallers.includes(action?.kind ?? '') ? ['caller'] : [];
}

function toKind({ by, action, resource, keys = [] }: SimulatedCall): string {
  const blur = (text: string) => text.replace(/[0-9A-Z]{26}|[0-9a-f]{16,}|\d+/g, '?');
  return [by, action, blur(resource), ...new Set(keys.map(blur).sort())].join(' ');
}

const itemActions = { put: 'Put', update: 'Update', delete: 'Delete', check: 'ConditionCheck' };

/** The adapter sends this header with every object, as the calls of the deployed stack show. */
const upload = { 's3:ObjectCreationOperation': 'true', 's3:if-none-match': '*' };

function recordRequests(backend: Backend, record: (request: AccessRequest) => void): Backend {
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
      ...store,
      read: tap(store.read, (table, key) => onRow('GetItem', table, key['pk'])),
      scan: tap(store.scan, on('dynamodb:Scan')),
      query: tap(store.query, (table, { index, pk }) =>
        onRow('Query', index ? `${table}/index/${index}` : table, pk),
      ),
      commit: tap(store.commit, (writes) =>
        addJointRequests(
          writes.map(({ kind, table, key }) => onRow(`${itemActions[kind]}Item`, table, key['pk'])),
        ),
      ),
    },
    bucket: {
      name: bucket.name,
      create: tap(bucket.create, (resource) => ({
        action: 's3:PutObject',
        resource,
        context: upload,
      })),
      head: tap(bucket.head, on('s3:GetObject')),
      open: tap(bucket.open, on('s3:GetObject')),
      url: tap(bucket.url, on('s3:GetObject')),
      list: tap(bucket.list, on('s3:ListBucket')),
      delete: tap(bucket.delete, on('s3:DeleteObject')),
    },
    sender: {
      ...sender,
      send: tap(sender.send, (resource) => ({
        action: resource === 'events' ? 'sns:Publish' : 'sqs:SendMessage',
        resource,
      })),
      countMessages: tap(sender.countMessages, on('sqs:GetQueueAttributes')),
    },
    visibility: {
      changeVisibility: tap(visibility.changeVisibility, on('sqs:ChangeMessageVisibility')),
    },
  };
}
