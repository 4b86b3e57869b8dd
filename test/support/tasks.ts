import type { Job, JobView } from 'lanekeeper';
import type { LocalEnvironment } from 'lanekeeper/local';
import * as z from 'zod';

/** The input of many jobs in tests: whose job it is, and its number. */
export const task = z.object({ customer: z.string(), n: z.number() });

export type Task = z.infer<typeof task>;

export const byCustomer = ({ customer }: Task): string => customer;

export const range = (length: number): number[] => [...Array(length).keys()];

/** Returns the request for a customer's job, whose key is `ada-3`, for example. */
export const request = (customer: string, n: number) => ({
  key: `${customer}-${n}`,
  input: { customer, n },
});

/** Submits a customer's jobs one after the other. */
export async function submitEach(
  { jobs }: LocalEnvironment,
  job: Job<string, Task>,
  customer: string,
  numbers: readonly number[],
): Promise<void> {
  for (const n of numbers) await jobs.submit(job, request(customer, n));
}

/** Submits the jobs from `ada-0` on in one list. */
export async function submitList(
  { jobs }: LocalEnvironment,
  job: Job<string, Task>,
  count: number,
): Promise<void> {
  const requests = range(count).map((n) => request('ada', n));
  await jobs.submitMany(job, requests);
}

/** Describes a job as `succeeded`, or as `waiting for group`. */
export async function describeJob({ jobs }: LocalEnvironment, job: Job, key: string) {
  const view: JobView<unknown> | undefined = await jobs.get(job, key);
  return view?.status === 'waiting' ? `waiting for ${view.reason}` : view?.status;
}

/** Returns the rows that groups and limits have in the table `jobs`. None may be left when all jobs have ended. */
export async function findSemaphoreRows({ backend }: LocalEnvironment): Promise<unknown[]> {
  const rows: unknown[] = [];
  for await (const row of backend.store.scan('jobs'))
    if (/^(slot|waiting)#/.test(String(row['sk']))) rows.push(row);
  return rows;
}
