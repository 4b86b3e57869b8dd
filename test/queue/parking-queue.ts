import { type Backend, fifoHandler, minutes, permanent } from '../../lib/index.ts';
import { type LocalEnvironment, type LocalSettings, startLocal } from '../../lib/local/index.ts';
import { own } from '../support/tables.ts';

interface Behaviour {
  readonly runs: string[];
  /** The bodies on which the handler fails permanently. */
  readonly bad: Set<string>;
  readonly duration?: number;
  readonly deferOnce?: Set<string>;
  /** The error that the handler throws the first time it gets a body. */
  readonly throwOnce?: Map<string, Error>;
}

/** Creates a handler with the policy `park` that appends each message to the list of its group, exactly once. */
const createParkingHandler = (behaviour: Behaviour) => (backend: Backend) =>
  fifoHandler(
    {
      parse: (text) => String(JSON.parse(text)),
      poison: 'park',
      uses: [own],
      async handle({ body, groupId: group }, { retryLater, done }) {
        behaviour.runs.push(body);
        await backend.clock.sleep((behaviour.duration ?? 1) as never);
        if (behaviour.bad.has(body)) throw permanent('bad', `${body.slice(0, 20)} is bad`);
        if (behaviour.deferOnce?.delete(body)) return retryLater({ after: minutes(1) });
        const error = behaviour.throwOnce?.get(body);
        if (behaviour.throwOnce?.delete(body)) throw error;
        return done({
          writes: [
            {
              update: own,
              key: { pk: group, sk: 'list' },
              append: { all: [body.slice(0, 20)] },
            },
          ],
        });
      },
    },
    backend,
  );

export const startOrders = (
  behaviour: Behaviour,
  overrides: Partial<LocalSettings<'orders.fifo', 'manual'>> = {},
) =>
  startLocal({
    handlers: { 'orders.fifo': createParkingHandler(behaviour) },
    tables: ['own'],
    ...overrides,
  });

export type Orders = LocalEnvironment<'orders.fifo'>;

export async function sendAll(local: Orders, ...bodies: readonly string[]) {
  for (const body of bodies)
    await local.queue('orders.fifo').send(body, { group: body.slice(0, 1) });
}

export const readGroupRow = (local: Orders, name = 'A') =>
  local.row('messages', { pk: `group#orders.fifo#${name}`, sk: 'state' });
export const effects = (local: Orders, name = 'A') =>
  local.row('own', { pk: name, sk: 'list' })?.['all'] ?? [];
export const createBodies = (first: number, count: number) =>
  Array.from({ length: count }, (_, i) => `A${String(first + i).padStart(4, '0')}`);
