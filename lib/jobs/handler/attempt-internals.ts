// Lets a built-in job, which changes other rows than its own, reach the attempt behind the `job` argument of its `run`.

import type { AttemptState } from '../attempt/attempt.ts';
import type { Engine } from '../engine/engine.ts';

export interface AttemptInternals {
  readonly attempt: AttemptState;
  readonly engine: Engine;
}

const internalsField = Symbol.for('lanekeeper.attempt');

/** Returns a hidden field to spread into the `job` argument. It is a function, so that a log doesn't print it. */
export const carryInternals = (internals: AttemptInternals): object => ({
  [internalsField]: () => internals,
});

export const getInternals = (argument: object): AttemptInternals =>
  Reflect.get(argument, internalsField)();
