import type { Backend, Consumer, SqsHandler } from 'lanekeeper';

type SqsRecord = Parameters<SqsHandler>[0]['Records'][number];
type GroupId = NonNullable<Parameters<Backend['sender']['send']>[1][number]['groupId']>;
type EventFilter = (event: { readonly type: string; readonly key: string }) => boolean;

/** Loses the first matching message on its way to a consumer, and delivers it later. */
export class LostMessage {
  readonly #isMatch: EventFilter;
  #record: SqsRecord | undefined;

  constructor(isMatch: EventFilter) {
    this.#isMatch = isMatch;
  }

  /** Wraps a consumer so that the message is acknowledged without reaching it. */
  hideFrom(consumer: Consumer): Consumer {
    const createHandler = (backend: Backend): SqsHandler => {
      const handler = consumer['~createHandler'](backend);
      return async (event, context) => {
        this.#record ??= event.Records.find(({ body }) => this.#isMatch(JSON.parse(body)));
        const lostId = this.#record?.messageId;
        const Records = event.Records.filter(({ messageId }) => messageId !== lostId);
        return handler({ ...event, Records }, context);
      };
    };
    return { ...consumer, '~createHandler': createHandler };
  }

  async deliver({ sender, random }: Backend): Promise<void> {
    if (this.#record === undefined) throw new Error('no message was lost');
    const { body, attributes } = this.#record;
    const groupId = attributes['MessageGroupId'] as GroupId;
    await sender.send('events', [{ id: random.ulid(), groupId, body }]);
  }
}
