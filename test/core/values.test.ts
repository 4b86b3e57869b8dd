import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { checkValue } from '../../lib/core/values/values.ts';

const check = (value: unknown) =>
  checkValue(value, { code: 'not-json', subject: 'the order', name: 'order' });

const nest = (depth: number): unknown => JSON.parse(`${'['.repeat(depth)}1${']'.repeat(depth)}`);

class Line {
  sku = 'a';
}

class Theme {
  // See #accent.
  color = '#fff';
  label = `it's #one`;
}

class Card {
  brand = 'visa';
  readonly #number = 's3cret';
  static read = (card: Card) => card.#number;
}

const cycle: Record<string, unknown> = {};
cycle['self'] = cycle;
const shared = { a: 1 };

describe('a value', () => {
  it.each<[string, unknown]>([
    ['an object without a prototype', Object.assign(Object.create(null), { a: 1 })],
    ['an instance that has only public fields', new Line()],
    ['an instance whose class has a # in a text', new Theme()],
    ['objects and arrays of another realm', runInNewContext('({ list: [{ a: 1 }] })')],
    ['the keys __proto__ and toJSON', JSON.parse('{"__proto__":{"a":1},"toJSON":1,"":2}')],
    ['the same object twice', [shared, shared]],
    ['an undefined field', { a: undefined }],
    ['999 levels', nest(999)],
  ])('is accepted: %s', (_, value) => {
    expect(check(value)).toBe(value);
  });

  it.each<[string, unknown]>([
    ['order.a is NaN', Number.NaN],
    ['order.a is -Infinity', Number.NEGATIVE_INFINITY],
    ['order.a is a bigint', 1n],
    ['order.a is a symbol', Symbol('s3cret')],
    ['order.a is a function', () => 's3cret'],
    ['order.a[1] is undefined', [1, undefined]],
    ['order.a[0] is undefined', Array(2 ** 30)],
    ['order.a is an array with the extra property "index"', /s/.exec('s3cret')],
    ['order.a has a field whose name is a symbol', { [Symbol('a')]: 's3cret' }],
    ['order.a.self refers to an object that contains it', cycle],
    ['order.a is an instance of Date. Convert it with toISOString()', new Date(0)],
    ['order.a is an instance of Map', runInNewContext('new Map()')],
    ['order.a is an instance of Buffer', Buffer.from('s3cret')],
    ['order.a is an instance of Promise. Await it', Promise.resolve('s3cret')],
    ['order.a is an instance of String', Object('s3cret')],
    ['order.a is an instance of Card', new Card()],
    ['order.a is an object with methods', { toJSON: () => 's3cret' }],
    ['order.a is an object with methods or inherited fields', Object.create({ b: 's3cret' })],
    ['order.a["unit price"] is NaN', { 'unit price': Number.NaN }],
    ['[0] is nested more than 999 levels deep', nest(50_000)],
    [
      'order.a.b throws an error when it is read',
      {
        get b() {
          throw new Error('s3cret');
        },
      },
    ],
  ])('is refused without being shown: %s', (reason, a) => {
    expect(() => check({ a })).toThrow(reason);
    expect(() => check({ a })).toThrow(/^(?!.*s3cret).{0,400}$/);
  });
});
