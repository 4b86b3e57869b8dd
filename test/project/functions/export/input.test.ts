import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { exportInput } from '../../../../functions/export/input.ts';

describe('the input of an export', () => {
  it('needs only the name of a dataset, and is still valid with its defaults', () => {
    const input = v.parse(exportInput, { dataset: 'cars' });

    expect(input).toEqual({
      dataset: 'cars',
      where: [],
      format: 'csv',
      compress: false,
      escapeFormulas: false,
    });
    expect(v.parse(exportInput, input)).toEqual(input);
  });

  it.each([
    [{ dataset: '' }, 'dataset'],
    [{ columns: [] }, 'columns'],
    [{ columns: ['a', 1] }, 'columns.1'],
    [{ columns: ['a', 'a'] }, 'columns'],
    [{ format: 'xlsx' }, 'format'],
    [{ compress: 'yes' }, 'compress'],
    [{ colums: ['a'] }, 'colums'],
    [{ where: [{ column: 'a', is: 'like', value: 'x' }] }, 'where.0.is'],
    [{ where: [{ column: 'a', is: 'equals', value: [] }] }, 'where.0.value'],
    [{ where: [{ column: 'a', is: 'less', value: null }] }, 'where.0.value'],
    [{ where: [{ column: 'a', is: 'contains', value: 1 }] }, 'where.0.value'],
  ])('rejects %j at %s', (fields, path) => {
    const { issues } = v.safeParse(exportInput, { dataset: 'cars', ...fields });

    expect(issues?.map((issue) => v.getDotPath(issue))).toEqual([path]);
  });
});
