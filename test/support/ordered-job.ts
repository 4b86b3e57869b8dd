import {
  type Attempt,
  defineJob,
  type GroupSettings,
  permanent,
  type RetryLaterAnswer,
} from 'lanekeeper';
import { byCustomer, type Task, task } from './tasks.ts';

export type Code = (job: Attempt<Task>) => Promise<unknown>;

/** `ended` lists the numbers of the jobs whose code has run to its end. */
export function defineOrdered(
  code: Code = async () => {},
  group: Partial<GroupSettings<Task>> = {},
) {
  const ended: number[] = [];
  const payout = defineJob({
    name: 'payout',
    input: task,
    group: { key: byCustomer, ...group },
    async run(job) {
      const answer = await code(job);
      if (answer) return answer as RetryLaterAnswer;
      ended.push(job.input.n);
      return undefined;
    },
  });
  return { payout, ended };
}

export const failFirstAttemptOfFirst: Code = async ({ input, generation }) =>
  input.n === 0 && generation === 1
    ? Promise.reject(permanent('refused', 'the bank said no'))
    : undefined;
