import { settingFailure } from '../core/failure.ts';
import type { Schema } from '../core/schema.ts';
import { checkSettingNames } from '../core/setting-names.ts';
import {
  type DefinitionSettings,
  definitionSettingNames,
  type Queue,
  resolveDefinition,
} from '../definitions/definition.ts';
import type { Usable } from '../tables/uses.ts';
import {
  checkQueueSettings,
  createQueueHandler,
  type QueueSettings,
  queueSettingNames,
} from './fifo-handler.ts';

/**
 * Defines a queue and the code that processes its messages. List the result in the `queues` of your config.
 *
 * It takes the settings of `fifoHandler` with a backend, and those of the queue and its function.
 *
 * @throws Failure `setting-unknown` or `setting-invalid`
 * @example
 * import { defineQueue } from 'lanekeeper';
 *
 * export const orders = defineQueue({
 *   name: 'orders',
 *   schema: Order,
 *   async handle(order) {
 *     await ship(order.body, { idempotencyKey: order.body.id });
 *   },
 * });
 */
export function defineQueue<Body, In = unknown, const Used extends Usable = never>(
  settings: DefinitionSettings &
    QueueSettings<Body, Used> & {
      /** With `false`, it is a standard queue, whose messages have no order. @default true */
      readonly fifo?: boolean;
      readonly schema?: Schema<In, unknown>;
    },
): Queue<In> {
  const names = { ...queueSettingNames, ...definitionSettingNames, fifo: true };
  checkSettingNames<object>('defineQueue', settings, names);
  const definition = resolveDefinition('queue', settings);
  const { name, fifo = true } = settings;
  const owner = `queue "${name}"`;
  if (typeof fifo !== 'boolean')
    throw settingFailure(`fifo of ${owner} must be true or false, got ${JSON.stringify(fifo)}`);
  checkQueueSettings(settings);
  return Object.freeze<Queue<In>>({
    kind: 'queue',
    ...definition,
    fifo,
    '~createHandler': (backend) =>
      createQueueHandler(settings, backend, { owner, uses: definition.uses }),
  });
}
