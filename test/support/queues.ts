import {
  type Backend,
  defineQueue,
  type Queue,
  type QueueSettings,
  type SqsHandler,
} from '../../lib/index.ts';
import type { Usable } from '../../lib/jobs/tables/uses.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { resolveDefinition } from '../../lib/queues/definition.ts';

export type HandlerFactory = (backend: Backend) => SqsHandler;

/** Creates the handler of a queue whose name doesn't matter to the test. */
export function createQueueHandler<Body, const Used extends Usable = never>(
  settings: QueueSettings<Body, Used>,
  backend: Backend,
): SqsHandler {
  return createHandlerOn(
    defineQueue<Body, unknown, Used>({ name: 'orders', ...settings }),
    backend,
  );
}

/**
 * Returns the `queues` of `startLocal` for handlers that need the backend of their own worker, for example to crash it.
 * `local.queue` then takes the names of `factories`.
 */
export function defineQueues<Name extends string>(
  factories: Readonly<Record<Name, HandlerFactory>>,
  uses: readonly Usable[] = [],
): { readonly queues: readonly Queue[]; readonly handlers?: Record<Name, never> } {
  const queues = Object.entries<HandlerFactory>(factories).map(
    ([name, factory]): Queue => ({
      ...resolveDefinition('queue', { name: name.replace(/\.fifo$/, '') }),
      kind: 'queue',
      fifo: name.endsWith('.fifo'),
      hasInboxId: false,
      uses,
      '~createHandler': factory,
    }),
  );
  return { queues };
}
