// The user's code that all three handlers run. It prints its progress, so that run-case.ts can check what has happened.
import * as z from 'zod';

export const orderSchema = z.object({
  id: z.string(),
  /** Whether the work finishes, or else what it does when its abort signal fires. */
  behaviour: z.enum(['finishes', 'ignores it', 'throws']),
});

export type Order = z.infer<typeof orderSchema>;

export async function processOrder({ id, behaviour }: Order, signal: AbortSignal): Promise<void> {
  if (behaviour === 'finishes') return console.log(`${id} has finished`);
  await new Promise((_, reject) => {
    signal.addEventListener('abort', () => {
      console.log(`${id} was aborted with ${signal.reason.code}`);
      // Many client libraries throw an error of their own. To log its stack trace, Node.js must parse the source map.
      if (behaviour === 'throws') reject(new Error('the request was aborted'));
    });
  });
}
