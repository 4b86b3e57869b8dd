// The requests that the scenario makes before the dump, and that the tests repeat after it.

export const payoutBeforeCorrection = {
  key: 'corrected',
  input: { seller: 'bob', cents: 500 },
} as const;

/** The job's schema lists neither `coupon` nor `gift`. */
export const invoiceWithUnlistedFields = {
  key: 'unlisted',
  input: { customer: 'cy', cents: 80, coupon: 'SPRING', gift: { wrapped: true } },
} as const;

/** This input is saved in S3, under a hash that depends on how its keys are sorted and its numbers are written. */
export const largeContract = {
  key: 'kept',
  input: {
    terms: 'term '.repeat(3_300),
    details: {
      z: 1e21,
      é: 0.1,
      a: 'line\u2028break',
      B: true,
      '😀': null,
      ﬁ: -1.5e-7,
      10: 1,
      9: 2,
    },
  },
} as const;

/** The second id is too long to be part of a field's name. */
export const approvals = [
  { name: 'approval', id: 'first', data: { by: 'Ada' } },
  { name: 'approval', id: '承認'.repeat(12), data: { by: '花子' } },
] as const;

export const price = { eventId: 'τιμή 5', product: '商品 1', version: 5 } as const;

/** The trace of all work before the dump. */
export const trace = {
  trace: '00-11111111111111111111111111111111-2222222222222222-01',
  traceState: 'shop=1',
} as const;
