import type { DynamoDBRecord } from 'aws-lambda';
import * as fc from 'fast-check';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { isFailure } from '../../lib/core/failures/failure.ts';
import type { Row } from '../../lib/core/ports/store.ts';
import type { AttributeValue } from '../../lib/core/values/dynamodb-json.ts';
import { marshall, unmarshall } from '../../lib/core/values/dynamodb-json.ts';
import { addDecimals, parseBigInt } from '../../lib/core/values/dynamodb-number.ts';

type Image = NonNullable<NonNullable<DynamoDBRecord['dynamodb']>['NewImage']>;

const pairs: [string, Row[string], AttributeValue][] = [
  ['a text', 'ü', { S: 'ü' }],
  ['an empty text', '', { S: '' }],
  ['a number', -1.5, { N: '-1.5' }],
  ['the largest safe whole number', Number.MAX_SAFE_INTEGER, { N: '9007199254740991' }],
  ['a whole number beyond 2^53', 2n ** 63n + 1n, { N: '9223372036854775809' }],
  ['a boolean', false, { BOOL: false }],
  ['null', null, { NULL: true }],
  ['bytes', new Uint8Array([102, 111, 111, 98, 97, 114]), { B: 'Zm9vYmFy' }],
  ['a list', ['a', 1, [null]], { L: [{ S: 'a' }, { N: '1' }, { L: [{ NULL: true }] }] }],
  ['a map', { a: { b: true } }, { M: { a: { M: { b: { BOOL: true } } } } }],
];

describe("DynamoDB's JSON format", () => {
  it.each(pairs)('converts %s in both directions', (_, value, attribute) => {
    expect(marshall({ value })).toEqual({ value: attribute });
    expect(unmarshall({ value: attribute })).toEqual({ value });
  });

  it('omits undefined fields at every depth', () => {
    const row: Row = { none: undefined, map: { none: undefined, n: 1 } };

    expect(marshall(row)).toEqual({ map: { M: { n: { N: '1' } } } });
    expect(Object.keys(marshall(row))).toEqual(['map']);
  });

  it('keeps a field that is called __proto__, as JSON does', () => {
    const row = JSON.parse('{"__proto__":"a","map":{"__proto__":1}}') as Row;

    const image = JSON.stringify(marshall(row));

    expect(image).toBe('{"__proto__":{"S":"a"},"map":{"M":{"__proto__":{"N":"1"}}}}');
    expect(JSON.stringify(unmarshall(JSON.parse(image)))).toBe(JSON.stringify(row));
  });

  it.each<[string, AttributeValue, Row[string]]>([
    ['texts', { SS: ['a', 'b'] }, new Set(['a', 'b'])],
    ['numbers', { NS: ['1', '2.5'] }, new Set([1, 2.5])],
    ['bytes', { BS: ['Zm9v'] }, new Set([new Uint8Array([102, 111, 111])])],
  ])('reads a set of %s and writes it back as a set', (_, value, set) => {
    expect(unmarshall({ value })).toEqual({ value: set });
    expect(marshall({ value: set })).toEqual({ value });
  });

  it.each([
    ['12345678901234567890123456789012345678', 12345678901234567890123456789012345678n],
    ['-9007199254740993', -9007199254740993n],
    ['1E+21', 10n ** 21n],
    ['9007199254740991', Number.MAX_SAFE_INTEGER],
    ['0.1', 0.1],
    ['1e-7', 1e-7],
  ])('parses the number %s with all its digits', (N, value) => {
    expect(unmarshall({ value: { N } })).toEqual({ value });
  });

  it.each([Number.NaN, Number.POSITIVE_INFINITY, 10n ** 38n + 1n, -1e126, 1e-131])(
    "rejects %s, which DynamoDB can't store",
    (value) => {
      const attempt = () => marshall({ value });

      expect(attempt).toThrow(/at most 38 digits, got/);
      expect(attempt).toThrow(expect.toSatisfy(isFailure));
    },
  );

  it('accepts field names that Object.prototype has too', () => {
    const row: Row = JSON.parse('{"__proto__": {"a": 1}, "constructor": 2}');

    const back = unmarshall(marshall(row));

    expect(JSON.stringify(back)).toBe(JSON.stringify(row));
    expect(Object.getPrototypeOf(back)).toBe(Object.prototype);
  });

  it('parses numbers inside lists, maps and sets as numbers if that keeps every digit', () => {
    const n = { N: '100000000000000000' };

    expect(unmarshall({ list: { L: [n] }, map: { M: { n } }, set: { NS: [n.N] } })).toEqual({
      list: [1e17],
      map: { n: 1e17 },
      set: new Set([1e17]),
    });
  });

  it.each([
    '76561198012345679',
    '0.12345678901234567890123',
    '-9007199254740993.5',
    '1.00000000000000000001',
  ])('reads %s at every depth, and writes it back with every digit', (N) => {
    const item = { top: { N }, map: { M: { list: { L: [{ N }] } } } };

    const row = unmarshall({ ...item, set: { NS: [N] } });

    expect([row['top'], ...Object(row['set'])].map(String)).toEqual([N, N]);
    expect(marshall(row)).toEqual({ ...item, set: { NS: [N] } });
  });

  it('preserves any row of JSON, bytes and large integers', async () => {
    const json = fc.jsonValue().map((value) => JSON.parse(JSON.stringify(value)));
    const large = fc.bigInt({ min: 2n ** 53n, max: 2n ** 120n });
    const value = fc.oneof(json.filter(survivesRoundTrip), large, fc.uint8Array());

    await fc.assert(
      fc.property(fc.dictionary(fc.string(), value), (row) => {
        expect(unmarshall(marshall(row))).toEqual({ ...row });
      }),
    );
  });

  it("has the same type as the images in Lambda's stream events", () => {
    expectTypeOf<Image>().toExtend<Record<string, AttributeValue>>();
    expectTypeOf<Record<string, AttributeValue>>().toExtend<Image>();
  });
});

/** Excludes numbers that DynamoDB can't store, and large integers, which return as bigints. */
const survivesRoundTrip = (value: unknown): boolean =>
  hasStorableNumbers(value) && (Number.isSafeInteger(value) || !Number.isInteger(value));

function hasStorableNumbers(value: unknown): boolean {
  if (typeof value === 'number')
    return value === 0 || (Math.abs(value) >= 1e-130 && Math.abs(value) < 1e126);
  return (
    typeof value !== 'object' || value === null || Object.values(value).every(hasStorableNumbers)
  );
}

describe('a decimal number', () => {
  it.each([
    ['1e+21', 10n ** 21n],
    ['-1.7E23', -17n * 10n ** 22n],
    ['15.0', 15n],
    ['-0', 0n],
    ['0.5', undefined],
    ['1e-7', undefined],
  ])('is parsed exactly if it is an integer: %s', (text, integer) => {
    expect(parseBigInt(text)).toBe(integer);
  });

  it.each([
    [0.1, 0.2, 0.3],
    [-0.3, 0.1, -0.2],
    [1e-7, 1, 1.0000001],
    [2n ** 53n, 1, 2 ** 53 + 1],
  ])('is added without rounding errors: %s and %s', (a, b, sum) => {
    expect(Number(addDecimals(a, b))).toBe(sum);
  });
});
