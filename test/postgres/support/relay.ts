// The real relay on the real clock, with a function in place of its targets.

import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import type { Backend } from '../../../lib/core/ports/backend.ts';
import type { OutgoingMessage } from '../../../lib/core/ports/sender.ts';
import { targets } from '../../../lib/core/stored/names.ts';
import { prepareSends } from '../../../lib/postgres/deliver.ts';
import { Drain } from '../../../lib/postgres/drain.ts';
import type { PostgresDefinition } from '../../../lib/postgres/postgres-api.ts';

/** Gets the messages of one request. If it rejects, the relay sees an outage. */
export type Receive = (messages: readonly OutgoingMessage[]) => unknown;

/** Returns the parts of a backend that producers and the relay of messages use. */
export function createBackend(receive: Receive, observe: Backend['observe'] = () => {}): Backend {
  const sender: Backend['sender'] = {
    knows: () => true,
    countMessages: async () => undefined,
    async send(target, messages) {
      const isWakeUp = target === targets.postgres;
      if (!isWakeUp) await receive(messages);
      return messages.map(() => ({ kind: 'sent' }));
    },
  };
  return { sender, clock: systemClock, observe } as Backend;
}

/** Runs one relay until the outbox has nothing that it can send. */
export async function drainOutbox(postgres: PostgresDefinition, receive: Receive): Promise<void> {
  const backend = createBackend(receive);
  const sendRow = prepareSends(backend)({ isOpen: () => true });
  const drain = new Drain(postgres['~database'], backend, sendRow);
  while ((await drain.runPass()).kind === 'busy');
}

/** Empties the outbox, and returns the `text` of each body in the order of arrival. */
export async function drainTexts(postgres: PostgresDefinition): Promise<string[]> {
  const texts: string[] = [];
  await drainOutbox(postgres, (messages) => texts.push(...readTexts(messages)));
  return texts;
}

export function readTexts(messages: readonly OutgoingMessage[]): string[] {
  return messages.map(({ body }) => JSON.parse(body).text);
}
