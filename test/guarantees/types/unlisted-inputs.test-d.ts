// A job's input, its output, a notification and an outbox message are stored as they are given. So the compiler must
// refuse a field that their schema doesn't list, and must still accept every correct value.

import { describe, it } from 'vitest';
import * as z from 'zod';
import {
  type Attempt,
  declareJob,
  defineJob,
  type Job,
  type JobClient,
  type JobDeclaration,
  type JobRequest,
  type Json,
} from '../../../lib/index.ts';
import type { Postgres } from '../../../lib/postgres/index.ts';

const Order = z.object({
  id: z.string(),
  state: z.enum(['new', 'paid']).optional(),
  address: z.object({ city: z.string() }).optional(),
});
type Order = z.input<typeof Order>;
const ship = defineJob({
  name: 'ship',
  input: Order,
  notifications: { paid: Order },
  async run() {},
});
const loose = defineJob({
  name: 'loose',
  input: z.object({ id: z.string() }).catchall(z.string()),
  async run() {},
});
const count = defineJob({
  name: 'count',
  input: z.array(z.string()).or(z.string()),
  async run() {},
});
const declared = declareJob({ name: 'declared', input: z.null(), output: Order });

declare const jobs: JobClient;
declare const job: Attempt<null, typeof ship>;
declare const postgres: Postgres<null, { orders: typeof Order }>;
declare const body: { id: string; card: string };
declare const order: Order;
declare function accept(helper: unknown): void;
const key = 'a';

describe("a field that the schema doesn't list", () => {
  it('is refused in an input', async () => {
    // @ts-expect-error the input has no card
    await jobs.submit(ship, { key, input: body });
    // @ts-expect-error the input has no card
    await jobs.submit(ship, { key, input: { ...body, state: 'new' } });
    // @ts-expect-error the address has no street
    await jobs.submit(ship, { key, input: { id: 'a', address: { city: 'Oslo', street: '1' } } });
    // @ts-expect-error the input has no card
    await jobs.submitMany(ship, [{ key, input: body }]);
    // @ts-expect-error the input has no card
    await job.call('ship', ship, { input: body });
    // @ts-expect-error the input has no card
    await job.submit('ship', ship, { input: body });
    // @ts-expect-error the input has no card
    await job.all('ship', ship, [{ input: body }]);
    // @ts-expect-error the input has no card
    await job.commit('ship', [{ submit: ship, key, input: body }]);
    // @ts-expect-error the input has no card
    await postgres.submit(null, ship, { key, input: body });
  });

  it('is refused in a notification, a message and an output', async () => {
    // @ts-expect-error the data has no card
    await jobs.notify(ship, key, { name: 'paid', id: '1', data: body });
    // @ts-expect-error the data has no card
    await postgres.notify(null, ship, key, { name: 'paid', id: '1', data: body });
    // @ts-expect-error the body has no card
    await postgres.send(null, 'orders', { group: key, body });
    // @ts-expect-error the output has no card
    defineJob(declared, { run: async () => body });
    // @ts-expect-error the output has no card
    defineJob(declared, { run: async (job) => job.complete({ output: body }) });
  });
});

describe('a correct value', () => {
  it('is accepted', async () => {
    await jobs.submit(ship, { key, input: order });
    await jobs.submit(ship, { key, input: { id: body.id, state: 'new' } });
    await jobs.submit(ship, { key, input: JSON.parse('{}') });
    await jobs.submit(ship, { key, input: order as Order & { readonly __brand: 'order' } });
    await jobs.submit(loose, { key, input: body });
    await jobs.submit(count, { key, input: ['a'] });
    await jobs.submit(count, { key, input: 'a' });
    await jobs.submitMany(ship, []);
    await jobs.submitMany(
      ship,
      [key].map((id) => ({ key, input: { id, state: 'new' } })),
    );
    await jobs.retry(ship, key);
    await jobs.retry(ship, key, { force: true });
    await jobs.notify(ship, key, { name: 'paid', id: '1', data: { id: 'a', state: 'paid' } });
    await job.all(
      'ship',
      ship,
      [key].map((id) => ({ input: { id, state: 'new' } })),
    );
    await postgres.send(null, 'orders', { group: key, body: { id: 'a', state: 'new' } });
    defineJob(declared, { run: async () => ({ id: 'a' }) });
    defineJob(declared, {
      run: async (job) => job.complete({ output: { id: job.key, state: 'new' } }),
    });
  });

  it('is accepted in a generic helper', async () => {
    accept(<In>(any: Job<string, In>, input: In) => postgres.submit(null, any, { key, input }));
    accept(<In>(any: Job<string, In>, inputs: In[]) =>
      jobs.submitMany(
        any,
        inputs.map((input) => ({ key, input })),
      ),
    );
    accept(<In, Wider extends In>(any: Job<string, In>, input: Wider) =>
      jobs.submit(any, { key, input }),
    );
    accept(<Wider extends Order>(input: Wider) => job.commit('a', [{ submit: ship, key, input }]));
    accept(<Wider extends Order>(body: Wider) =>
      jobs.notify(ship, key, { name: 'paid', id: '1', data: body }),
    );
    accept(
      <Output extends Json>(
        any: JobDeclaration<'a', null, null, Output, unknown>,
        output: Output,
      ) => defineJob(any, { run: async () => output }),
    );
    accept((any: Job) => jobs.submit(any, { key, input: body }));
    await jobs.submit<typeof ship>(ship, { key, input: order });
    accept((request: Parameters<JobClient['submit']>[1]) => request.key);
    accept(<In>(any: Job<string, In>, input: In) => jobs.submit(any, { key, input }));
    accept(<In>(any: Job<string, In>, request: JobRequest<In>) => jobs.submit(any, request));
    accept(<In>(any: Job<string, In>, all: JobRequest<In>[]) => jobs.submitMany(any, all));
    accept(<In>(any: Job<string, In>) => jobs.retry(any, key, { force: true }));
    accept(<Wider extends Order>(input: Wider) => jobs.submit(ship, { key, input }));
    accept(<Wider extends Order>(body: Wider) => job.call('ship', ship, { input: body }));
    accept(<Request extends JobRequest<Order>>(request: Request) => jobs.submit(ship, request));
  });
});
