import * as v from 'valibot';
import { expect, it } from 'vitest';
import { jsonField } from '../../../lib/tools/operations/fields.ts';

it("keeps the digits of a long id that is typed into the console's form", () => {
  const field = jsonField({ label: 'Input', help: 'the input' });

  const input = v.parse(field, '{"id":1800000000000000123,"count":2}');

  expect(input).toEqual({ id: '1800000000000000123', count: 2 });
});
