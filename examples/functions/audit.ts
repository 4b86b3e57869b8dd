import { defineConsumer } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { greet } from '../jobs.ts';

export const handler = createHandler(
  defineConsumer({
    name: 'audit',
    events: greet,
    async handle({ type, id }) {
      process.stdout.write(`${JSON.stringify({ type, id })}\n`);
    },
  }),
);
