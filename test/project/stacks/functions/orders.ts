import { exponentialBackoff } from '../../../../lib/aws/index.ts';
import { fifoHandler, seconds } from '../../../../lib/index.ts';

/** Each message fails once, so that the function has to delay it. */
export const handler = fifoHandler({
  parse: String,
  backoff: exponentialBackoff({ minDelay: seconds(2), maxDelay: seconds(2) }),
  async handle({ attempt, body }) {
    if (attempt === 1) throw new Error('the first attempt fails');
    process.stdout.write(`shipped ${body}\n`);
  },
});
