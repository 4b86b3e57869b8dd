import { expect, it } from 'vitest';
import { canonicalJson } from '../../lib/core/values/canonical-json.ts';

// The hashes of these texts are stored, so no update of the package may change them.
it.each<[unknown, string]>([
  [{ b: 1, 10: 2, 9: 3, '\uFB33': 4, '😀': 5 }, '{"10":2,"9":3,"b":1,"😀":5,"\uFB33":4}'],
  [[-0, 1e21, 1e-7, '\n\u001f'], '[0,1e+21,1e-7,"\\n\\u001f"]'],
  [{ a: undefined, b: '\ud800' }, '{"b":"\\ud800"}'],
  [JSON.parse('{"toJSON":1,"__proto__":2}'), '{"__proto__":2,"toJSON":1}'],
])('formats %o as %s', (value, text) => {
  expect(canonicalJson(value)).toBe(text);
});
