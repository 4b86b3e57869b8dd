import { expect, it } from 'vitest';
import { parseJsonField } from '../../../lib/tools/console/page/old/action.ts';

it("keeps the digits of a long id that is typed into the console's form", () => {
  const input = parseJsonField('{"id":1800000000000000123,"count":2}');

  expect(input).toEqual({ id: '1800000000000000123', count: 2 });
});
