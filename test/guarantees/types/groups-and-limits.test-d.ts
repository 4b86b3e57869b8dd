import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import { defineJob, minutes } from '../../../lib/index.ts';

const input = v.object({ customer: v.pipe(v.number(), v.transform(String)), total: v.number() });
const base = { name: 'pay', input, run: async () => {} };

describe('a group', () => {
  it('gets the output of the schema, as a function or as its key', () => {
    defineJob({ ...base, group: ({ customer }) => customer });
    defineJob({
      ...base,
      group: {
        name: 'customers',
        onFailure: 'block',
        key(order) {
          expectTypeOf(order).toEqualTypeOf<{ customer: string; total: number }>();
          return order.customer;
        },
      },
    });
  });

  it('needs a function that returns a string, and a known onFailure', () => {
    // @ts-expect-error: a key is a string.
    defineJob({ ...base, group: ({ total }) => total });
    // @ts-expect-error: the input has no such field.
    defineJob({ ...base, group: ({ user }) => user });
    // @ts-expect-error: a fixed text is no function.
    defineJob({ ...base, group: 'customers' });
    // @ts-expect-error: a name alone says nothing about the key.
    defineJob({ ...base, group: { name: 'customers' } });
    // @ts-expect-error: a group either continues or is blocked.
    defineJob({ ...base, group: { key: () => 'a', onFailure: 'stop' } });
  });
});

describe('a limit', () => {
  it('takes a concurrency, a rate or both, with or without a key', () => {
    const rate = { count: 60, per: minutes(1) };
    defineJob({ ...base, limit: { concurrency: 3 } });
    defineJob({ ...base, limit: { rate, name: 'bank' } });
    defineJob({ ...base, limit: { concurrency: 3, rate, key: ({ customer }) => customer } });
  });

  it('needs a unit for its rate, and a string as its key', () => {
    // @ts-expect-error: a bare number has no unit.
    defineJob({ ...base, limit: { rate: { count: 60, per: 60_000 } } });
    // @ts-expect-error: a rate needs its period.
    defineJob({ ...base, limit: { rate: { count: 60 } } });
    // @ts-expect-error: a key is a string.
    defineJob({ ...base, limit: { concurrency: 1, key: ({ total }) => total } });
  });
});
