import { defineQueue, type Message } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it, vi } from 'vitest';
import { createShop, Note, usePglite, writeEffect } from './support/shop.ts';

type NoteMessage = Message<{ text: string }>;

const { adapter } = usePglite();
const queue = { name: 'notes', schema: Note, inbox: { id: ({ body }: NoteMessage) => body.text } };

describe('a handleOnce in a queue with an inbox.id', () => {
  const code = 'setting-invalid';
  const message = expect.stringMatching(
    /queue "notes" sets inbox\.id.*\{ id: .*skipped if its name and id have been used before/,
  );

  it('is refused by defineQueue if it has no id', () => {
    const { postgres } = createShop(adapter);
    const handle = postgres.handleOnce('notes', async () => {});

    expect(() => defineQueue({ ...queue, uses: [postgres], handle })).toThrow(
      expect.objectContaining({ code, message }),
    );
  });

  it('is refused before any SQL if it has no id, and is wrapped', async () => {
    const { postgres } = createShop(adapter);
    const handle = vi.fn(async () => {});
    const save = postgres.handleOnce('notes', handle);
    const notes = defineQueue({
      ...queue,
      uses: [postgres],
      handle: (note, context) => save(note, { ...context }),
    });
    await using local = await startLocal({ postgres, queues: [notes] });

    await local.queue(notes).send({ text: 'a' }, { group: 'ada' });
    await local.runUntilIdle();

    expect(local.queue(notes).deadLetters()).toMatchObject([{ code, reason: message }]);
    expect(handle).not.toHaveBeenCalled();
  });

  it('commits each part of two copies once if each part has its own id', async () => {
    const { postgres, readEffects } = createShop(adapter);
    const savePart = postgres.handleOnce(
      'notes',
      async (part: string, { tx }) => {
        await writeEffect(tx, part);
      },
      { id: (part) => part },
    );
    const notes = defineQueue({
      ...queue,
      uses: [postgres],
      async handle({ body }, context) {
        for (const index of [1, 2]) await savePart(`${body.text}:${index}`, context);
      },
    });
    await using local = await startLocal({ postgres, queues: [notes] });

    for (const group of ['ada', 'bob']) await local.queue(notes).send({ text: 'a' }, { group });
    await local.runUntilIdle();

    expect(await readEffects()).toEqual(['a:1', 'a:2']);
  });

  it.each([{}, { fifo: false }, { runOn: 'container' } as const])(
    'commits one of two copies at once if it has an id, with %j',
    async (settings) => {
      const { postgres, readEffects } = createShop(adapter);
      const notes = defineQueue({
        ...queue,
        ...settings,
        uses: [postgres],
        handle: postgres.handleOnce(
          'notes',
          async ({ body }, { tx }) => {
            await writeEffect(tx, body.text);
          },
          { id: ({ body }) => body.text },
        ),
      });
      await using local = await startLocal({ postgres, queues: [notes] });

      for (const group of ['ada', 'bob']) await local.queue(notes).send({ text: 'a' }, { group });
      await local.runUntilIdle();

      expect(await readEffects()).toEqual(['a']);
    },
  );
});

it.each([true, {}] as const)(
  'a handleOnce needs no id in a queue whose inbox is %j',
  async (inbox) => {
    const { postgres } = createShop(adapter);
    const handle = postgres.handleOnce('notes', async () => {});
    const notes = defineQueue({ ...queue, inbox, uses: [postgres], handle });
    await using local = await startLocal({ postgres, queues: [notes] });

    await local.queue(notes).send({ text: 'a' }, { group: 'ada' });
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(1);
  },
);
