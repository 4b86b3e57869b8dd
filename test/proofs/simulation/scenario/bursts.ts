import { zero } from '../../../../lib/core/time.ts';
import type { Picker } from './actions.ts';
import type { Workload } from './workloads.ts';

/** Many jobs or messages arrive at once, so the relay and the workers receive them in one batch. */
export function generateBurst(pick: Picker): Workload {
  const submitsJobs = pick.boolean(0.5);
  const { queue } = pick.sendAction();
  return {
    actions: Array.from({ length: pick.oneOf([5, 8, 12]) }, (_, index) =>
      submitsJobs ? pick.submitAction(`burst-${index}`, zero) : { ...pick.sendAction(zero), queue },
    ),
    faults: pick.boolean(0.5) ? [{ kind: 'failPartially', start: zero }] : [],
  };
}

/** Ordered jobs of two groups arrive at once, and SQS accepts only some of their job messages. */
export function generateOrderedBurst(pick: Picker): Workload {
  const fields = { job: 'ordered', behaviour: 'no-result' } as const;
  return {
    actions: [...'abcdef'].map((key) => ({ ...pick.submitAction(key, zero), ...fields })),
    faults: [{ kind: 'failPartially', start: zero }],
  };
}

/** So many groups get ordered jobs that the relay sends several requests at once. One fails in part. */
export function generateWideBurst(pick: Picker): Workload {
  // At least one of the two shards gets more than the ten groups of a request.
  const groupCount = 22;
  return {
    actions: Array.from({ length: groupCount + 6 }, (_, index) => ({
      ...pick.submitAction(`burst-${index}`, zero),
      job: 'ordered',
      behaviour: 'no-result',
      group: `G${index % groupCount}`,
    })),
    faults: [{ kind: 'failPartially', start: zero }],
  };
}
