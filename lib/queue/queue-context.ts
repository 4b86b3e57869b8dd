import {
  type BatchPromise,
  type HandlerPromise,
  type MessageAnswer,
  requireAnswer,
} from '../batch/answers.ts';
import type { HandlerContext } from '../batch/handler-context.ts';
import type { Message } from '../batch/sqs-messages.ts';
import type { Backend } from '../ports/backend.ts';
import type { User } from '../tables/uses.ts';
import type { BatchHandler } from './handle-batch.ts';
import type { MessageHandler } from './process-message.ts';

/** The second argument of a handler that has a backend. */
export interface QueueContext<_Used = never> extends HandlerContext {}

export interface UsesSetting<Used> {
  /**
   * The tables that the code may read and write, and the jobs that it may reach. The compiler, the local runtime and
   * the function's permissions all follow this list.
   *
   * @default none
   */
  readonly uses?: readonly Used[];
}

/** Your code: a function for one message or event, or one for several. */
export type MessageCode<Item, Context = QueueContext, Answer = MessageAnswer> =
  | {
      /** Processes one message. If it throws, the message has failed. */
      handle(message: Item, context: Context): HandlerPromise<Answer>;
      readonly handleBatch?: never;
    }
  | {
      /**
       * Processes 1 to 10 messages of one group, which are in order, or the whole batch of a standard queue. See
       * {@link BatchPromise} for its results.
       *
       * If it throws for several messages, no failure is counted, and it is called again for each of them alone.
       * Redelivered messages and those of a parked group always come alone.
       */
      handleBatch(messages: readonly Item[], context: Context): BatchPromise<Answer>;
      readonly handle?: never;
    };

/** Gives the user's code the form in which the steps of this folder call it. */
export function bindCode<Item, Used>(
  code: MessageCode<Item, QueueContext<Used>>,
  toItem: (message: Message<unknown>) => Item,
  _backend: Backend,
  _user: User,
): Pick<MessageHandler, 'handle'> | Pick<BatchHandler, 'handleBatch'> {
  if (code.handleBatch)
    return { handleBatch: (messages, context) => code.handleBatch(messages.map(toItem), context) };
  return {
    handle: async (message, context) => requireAnswer(await code.handle(toItem(message), context)),
  };
}
