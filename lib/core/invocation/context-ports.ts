// A `fifoHandler` or a `streamHandler` has no backend. So `startLocal` and `startWorker` pass their ports in the Lambda
// context.

import type { Context } from 'aws-lambda';
import type { Backend } from '../ports/backend.ts';
import type { Clock } from '../ports/clock.ts';
import { systemClock } from './system-clock.ts';

type Ports = Partial<Pick<Backend, 'clock' | 'observe' | 'visibility'>>;

const portsField = Symbol.for('lanekeeper.ports');

export function withPorts(lambdaContext: Context, ports: Ports): Context {
  return Object.assign({ [portsField]: ports }, lambdaContext);
}

/** On Lambda there are none. */
export const findPorts = (lambdaContext: Context & { readonly [portsField]?: Ports }): Ports =>
  lambdaContext?.[portsField] ?? {};

export const findClock = (lambdaContext: Context): Clock =>
  findPorts(lambdaContext).clock ?? systemClock;
