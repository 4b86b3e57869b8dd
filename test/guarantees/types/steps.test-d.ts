import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import {
  type Attempt,
  type Candidate,
  days,
  defineJob,
  type EventOf,
  type Job,
  type JobClient,
  type Json,
} from '../../../lib/index.ts';

declare const jobs: JobClient;
declare const attempt: Attempt<null>;
declare const plainJob: Job<'plain', null, undefined>;
declare const json: Json;

interface Payment {
  readonly id: string;
  readonly fees?: readonly number[];
}
declare function charge(key: string): Promise<Payment>;

const order = defineJob({
  name: 'order',
  input: v.null(),
  notifications: {
    approval: v.object({ approved: v.boolean() }),
    amount: v.pipe(v.string(), v.transform(Number)),
  },
  async run(job) {
    // @ts-expect-error: the job has no such notification.
    await job.waitFor('veto', { timeout: days(1) });
    // @ts-expect-error: every wait needs a timeout.
    await job.waitFor('approval');
    const general: Attempt<null> = job;
    await general.progress(1);
    const amount = await job.waitFor('amount', { timeout: days(1) });
    return { amount: amount?.data };
  },
});

describe('the value of a step', () => {
  it('has the type that its function returns', async () => {
    const payment = await attempt.step('a', ({ idempotencyKey }) => charge(idempotencyKey));
    const file = await attempt.step('b', () =>
      attempt.writeFile('b', '', { contentType: 'text/csv' }),
    );
    const time = await attempt.step('c', () => Date.now());
    const nothing = attempt.step('d', async () => {});
    const anyJson = await attempt.step('e', async () => ({ json }));

    expectTypeOf(payment).toEqualTypeOf<Payment>();
    expectTypeOf(file).toEqualTypeOf<Candidate>();
    expectTypeOf(time).toEqualTypeOf<number>();
    expectTypeOf(nothing).toEqualTypeOf<Promise<void>>();
    expectTypeOf(anyJson).toHaveProperty('json');
  });

  it('must survive JSON', async () => {
    // @ts-expect-error: a later run would get a string.
    await attempt.step('a', async () => ({ paidAt: new Date() }));
    // @ts-expect-error: a later run would get an empty object.
    await attempt.step('b', ({ generation }) => new Set([generation]));
  });
});

describe('a sleep', () => {
  it('takes a duration or a date', async () => {
    await attempt.sleep('a', days(1));
    await attempt.sleep('b', new Date());
    // @ts-expect-error: a bare number has no unit.
    await attempt.sleep('c', 60);
  });
});

describe('the data of a notification', () => {
  it('reaches the job as the output of its schema', () => {
    type Succeeded = Extract<EventOf<typeof order>, { type: 'order.succeeded' }>;
    expectTypeOf<Succeeded['data']>().toEqualTypeOf<{ amount: number | undefined }>();
  });

  it('is sent as the input of the schema with its name', async () => {
    await jobs.notify(order, 'a', { name: 'amount', id: 'n', data: '4' });
    await jobs.notify(order, 'a', { name: 'approval', id: 'n', data: { approved: true } });
    // @ts-expect-error: the data belongs to another notification.
    await jobs.notify(order, 'a', { name: 'approval', id: 'n', data: '4' });
    // @ts-expect-error: the job has no notifications.
    await jobs.notify(plainJob, 'a', { name: 'amount', id: 'n', data: '4' });
  });
});
