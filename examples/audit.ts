import { defineConsumer } from 'lanekeeper';
import { greet } from './greet.ts';

export const audit = defineConsumer({
  name: 'audit',
  events: [greet],
  async handle({ type, id }) {
    process.stdout.write(`${JSON.stringify({ type, id })}\n`);
  },
});
