/*
 * Records what happens in the in-memory version of AWS. An *effect* is one thing that has happened, such as a write to
 * DynamoDB, a sent message or the start of a job's step. The simulation, which runs jobs under random faults, listens
 * to the effects in order to check our guarantees, and to print a trace of a run that has failed.
 *
 * A *backend* is the set of services that lanekeeper calls, such as `store` for DynamoDB and `bucket` for S3.
 */

import type { Backend, Observer } from '../core/ports/backend.ts';
import type { Bucket, CreateResult } from '../core/ports/bucket.ts';
import type { Clock } from '../core/ports/clock.ts';
import type { OutgoingMessage, SendResult } from '../core/ports/sender.ts';
import type { CommitResult, Row, Store, StoreWrite } from '../core/ports/store.ts';
import type { TelemetryEvent } from '../core/telemetry/telemetry-event.ts';
import type { Instant } from '../core/time.ts';
import { toFields } from '../core/values/fields.ts';
import type { Attempt } from '../jobs/definition/attempt-api.ts';
import type { StepContext, Steps } from '../jobs/definition/steps-api.ts';
import type { MemoryStore } from './dynamodb/memory-store.ts';
import type { CommitHooks } from './dynamodb/open-transaction.ts';

/**
 * Something that has happened. A call to a service has its true result here, even if a fault has lost the response.
 *
 * `actor` says who caused the effect. It is the name of a simulated Lambda instance or container, `outside` for a call
 * from the test itself, or `your code` for a job's steps and waits.
 */
export type Effect = { readonly time: Instant; readonly actor: string } & EffectDetails;

type EffectDetails =
  | {
      readonly kind: 'commit';
      readonly writes: readonly StoreWrite[];
      /**
       * For each of `writes`, its row before and after the commit. If the commit has not written a row, both lists have
       * the same object for that row.
       */
      readonly oldRows: readonly (Row | undefined)[];
      readonly newRows: readonly (Row | undefined)[];
      readonly result: CommitResult;
    }
  | { readonly kind: 'create'; readonly key: string; readonly result: CreateResult['kind'] }
  | { readonly kind: 'delete'; readonly key: string }
  | {
      readonly kind: 'send';
      readonly target: string;
      readonly messages: readonly OutgoingMessage[];
      readonly results: readonly SendResult[];
    }
  | { readonly kind: 'change-visibility'; readonly results: readonly string[] }
  /** A job's `run` function is called. A worker that has claimed a closed tenant's job never gets this far. */
  | (Pick<JobCall, 'attempt'> & { readonly kind: 'code-started' })
  | (JobCall & { readonly kind: 'step-started'; readonly idempotencyKey: string })
  /** A step or a wait has returned to the job's code. Our own tests check that a repeat returns the same `json`. */
  | (JobCall & {
      readonly kind: 'call-returned';
      readonly call: 'step' | 'wait';
      readonly json: string;
    })
  /** An invocation ended without a response. */
  | { readonly kind: 'invocation-lost'; readonly reason: 'crashed' | 'timed out' };

interface JobCall {
  readonly attempt: Pick<Attempt<unknown>, 'id' | 'generation' | 'idempotencyKey'>;
  readonly name: string;
}

export type EffectOf<Kind extends Effect['kind']> = Extract<Effect, { readonly kind: Kind }>;

export type EffectListener = (effect: Effect) => void;

/** Recording needs the in-memory store, because it reads the rows before and after a commit synchronously. */
export type MemoryBackend = Backend & { readonly store: MemoryStore };

type ReportEffect = (details: EffectDetails) => void;

/** Wraps a backend so that it reports each effect to the listener, if there is one, before the caller continues. */
export function recordEffects(
  backend: MemoryBackend,
  actor: string,
  listener?: EffectListener,
): Backend {
  if (listener === undefined) return backend;
  const { clock, sender, visibility } = backend;
  const report: ReportEffect = (details) => listener({ time: clock.now(), actor, ...details });
  return {
    ...backend,
    store: recordCommits(backend.store, report),
    bucket: recordObjects(backend.bucket, report),
    sender: {
      knows: (target) => sender.knows(target),
      countMessages: (target) => sender.countMessages(target),
      async send(target, messages, scope) {
        const results = await sender.send(target, messages, scope);
        report({ kind: 'send', target, messages, results });
        return results;
      },
    },
    visibility: {
      async changeVisibility(queue, changes) {
        const results = await visibility.changeVisibility(queue, changes);
        report({ kind: 'change-visibility', results });
        return results;
      },
    },
  };
}

function recordCommits(store: MemoryStore, report: ReportEffect): Store {
  return {
    knows: (table) => store.knows(table),
    read: (table, key) => store.read(table, key),
    query: (table, query) => store.query(table, query),
    scan: (table) => store.scan(table),
    async commit(writes, scope, hooks?: CommitHooks) {
      // A fault can make the changes of a committed transaction appear to readers one by one. `decidedRow` returns a
      // row's committed state, even if other readers can't see that state yet.
      const readRows = () => writes.map(({ table, key }) => store.decidedRow(table, key));
      const oldRows = readRows();
      // The store applies the writes before it returns its promise. We read the new rows before we await that promise,
      // because another commit could change them in the meantime.
      const commit = store.commit(writes, scope, hooks);
      const newRows = readRows();
      const result = await commit;
      report({ kind: 'commit', writes, oldRows, newRows, result });
      return result;
    },
  };
}

function recordObjects(bucket: Bucket, report: ReportEffect): Bucket {
  return {
    name: bucket.name,
    head: (key) => bucket.head(key),
    open: (key) => bucket.open(key),
    url: (key, expiresIn) => bucket.url(key, expiresIn),
    list: (prefix) => bucket.list(prefix),
    async create(key, chunks, metadata) {
      const result = await bucket.create(key, chunks, metadata);
      report({ kind: 'create', key, result: result.kind });
      return result;
    },
    async delete(key, scope) {
      await bucket.delete(key, scope);
      report({ kind: 'delete', key });
    },
  };
}

/** Reports the call of a `run` function to the listener, if any, and wraps its `job` argument to report steps and waits. */
export function recordSteps(
  attempt: Attempt<unknown>,
  clock: Clock,
  listener?: EffectListener,
): Attempt<unknown> {
  if (listener === undefined) return attempt;
  const report: ReportEffect = (details) =>
    listener({ time: clock.now(), actor: 'your code', ...details });
  report({ kind: 'code-started', attempt });

  /** Reports when a step or a wait returns. If it throws instead, the job's code gets the error from `result`. */
  function watch<T>(call: 'step' | 'wait', name: string, result: Promise<T>): Promise<T> {
    const onReturn = (json = '') => report({ kind: 'call-returned', attempt, call, name, json });
    // A wait may return a notification. We record only its id, because the user's schema can turn the notification's
    // data into any value, including one that JSON can't represent.
    result.then(
      (value) => onReturn(JSON.stringify(call === 'step' ? value : toFields(value)['id'])),
      () => {},
    );
    return result;
  }

  function step(name: string, run: (context: StepContext) => null) {
    const result = attempt.step(name, (context) => {
      report({ kind: 'step-started', attempt, name, idempotencyKey: context.idempotencyKey });
      return run(context);
    });
    return watch('step', name, result);
  }

  return {
    ...attempt,
    step: step as Steps['step'],
    commit: (name, writes) => watch('step', name, attempt.commit(name, writes)),
    sleep: (name, until) => watch('wait', name, attempt.sleep(name, until)),
    waitFor: (name, settings) =>
      watch('wait', settings?.as ?? name, attempt.waitFor(name, settings)),
  };
}

/**
 * Creates an observer that appends each telemetry event to `events`, and passes the event on to our own `listeners` and
 * to the user's `observer`. The result keeps that observer's `instrument` hook, which creates tracing spans.
 */
export function recordTelemetry(
  events: TelemetryEvent[],
  observer: Observer | undefined,
  listeners: ReadonlySet<Observer>,
): Observer {
  function record(event: TelemetryEvent): void {
    events.push(event);
    for (const listener of listeners) listener(event);
    observer?.(event);
  }
  return Object.assign(record, { instrument: observer?.instrument });
}
