import { type RetryLaterSettings, requireAnswer } from '../batch/answers.ts';
import type { Message } from '../batch/sqs-messages.ts';
import { permanent, settingFailure } from '../core/failure.ts';
import { checkKeyText } from '../core/ids.ts';
import { tryParseJson } from '../core/json.ts';
import { checkSettingNames } from '../core/setting-names.ts';
import type { JobEvent } from '../jobs/define/job-event.ts';
import { inboxIdOfEvent } from '../queue/inbox.ts';
import { checkConsumerName } from '../queue/options.ts';
import type { QueueContext } from '../queue/queue-context.ts';
import { findPermissions, requireUse, usedPostgres } from '../tables/uses.ts';
import type { Inbox } from './inbox.ts';
import { outboxIdAttribute } from './outbox-rows.ts';

type Item = Message<unknown> | JobEvent;

/** Rolls the transaction back although the handler has not failed. */
class Rollback extends Error {}

/** Creates the `handle` of `postgres.handleOnce`. @throws Failure `setting-invalid` or `setting-unknown` */
export function createOnceHandler<Tx>(
  inbox: Inbox<Tx>,
  consumer: string,
  handle: (item: Item, context: object) => Promise<unknown>,
  settings: { readonly id?: (item: Item) => string } = {},
): (item: Item, context: QueueContext) => Promise<unknown> {
  checkConsumerName(consumer, 'the first argument of postgres.handleOnce');
  checkSettingNames('postgres.handleOnce', settings, { id: true });
  if (typeof handle !== 'function')
    throw settingFailure(`postgres.handleOnce needs a function to call, got ${typeof handle}`);

  return async (item, context) => {
    if (Array.isArray(item))
      throw permanent('setting-invalid', 'postgres.handleOnce is for handle, not for handleBatch');
    const permissions = findPermissions(context);
    requireUse(permissions, usedPostgres);
    const id = settings.id
      ? checkKeyText(settings.id(item), 'inbox-id-invalid', 'the id of postgres.handleOnce')
      : findId(item, permissions?.name ?? consumer);

    let answer: unknown;
    try {
      await inbox.runOnce({ consumer, id }, context, async (tx) => {
        const { own, hasAskedForRetry } = createContext(context, tx);
        answer = await handle(item, own);
        requireAnswer(answer);
        if (hasAskedForRetry()) throw new Rollback();
        return undefined;
      });
    } catch (error) {
      if (!(error instanceof Rollback)) throw error;
    }
    return answer;
  };
}

/** @param consumer - the name by which a replay asks for an event to be processed again */
function findId(item: Item, consumer: string): string {
  if (!('record' in item)) return inboxIdOfEvent(item, consumer);
  const { messageAttributes, body } = item.record;
  return messageAttributes?.[outboxIdAttribute]?.stringValue ?? findIdInSnsBody(body) ?? item.id;
}

/** Without raw delivery, SNS moves the attributes into the body. */
function findIdInSnsBody(body: string): string | undefined {
  const { Type, MessageAttributes } = Object(
    body.includes(outboxIdAttribute) && tryParseJson(body),
  );
  const id: unknown = MessageAttributes?.[outboxIdAttribute]?.Value;
  return Type === 'Notification' && typeof id === 'string' ? id : undefined;
}

/** The context has no `done`, because writes to DynamoDB can't be part of the transaction. */
function createContext<Tx>(context: QueueContext, tx: Tx) {
  const { signal, remaining, jobs, tables } = context;
  let hasAsked = false;
  function retryLater(settings: RetryLaterSettings) {
    hasAsked = true;
    return context.retryLater(settings);
  }
  // A handler without a backend has none of these three.
  const withBackend = jobs && { jobs, tables, retryLater };
  const own = { signal, remaining, context: context.context, ...withBackend, tx };
  return { own, hasAskedForRetry: () => hasAsked };
}
