import { systemClock } from '../../../core/invocation/system-clock.ts';
import type { Receiver } from '../../../core/ports/receiver.ts';
import { addDuration, type Duration, elapsed } from '../../../core/time.ts';
import type { MemoryQueue } from '../../../local/sqs/fifo-queue.ts';
import { createMemoryReceiver } from '../../../local/sqs/memory-receiver.ts';

/**
 * Creates a receiver that waits for messages, as SQS's long polling does.
 *
 * @param signal - fires when the caller is gone. It then takes no messages, which would stay hidden for nothing
 */
export function createWaitingReceiver(queue: MemoryQueue, signal: AbortSignal): Receiver {
  const receiver = createMemoryReceiver(queue);
  return {
    ...receiver,
    async receive(request) {
      const deadline = addDuration(systemClock.now(), request.waitTime);
      while (!signal.aborted) {
        // Nothing may wait between the receive and `listen`, or a message that arrives then would wake nobody.
        const records = queue.receive(request.limit, request.visibilityTimeout);
        const remaining = elapsed(systemClock.now(), deadline);
        if (records.length > 0 || remaining <= 0) return records;
        await waitForChange(queue, remaining, signal);
      }
      return [];
    },
  };
}

async function waitForChange(queue: MemoryQueue, timeout: Duration, signal: AbortSignal) {
  const change = new AbortController();
  const wake = () => change.abort();
  const stopListening = queue.listen(wake);
  signal.addEventListener('abort', wake);
  await systemClock.sleep(timeout, change.signal);
  signal.removeEventListener('abort', wake);
  stopListening();
}
