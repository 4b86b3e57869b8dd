import { describe, expect, it } from 'vitest';
import { hours, milliseconds, minutes, seconds } from '../../../lib/core/time.ts';
import { formatTable, formatTimeAndDistance } from '../../../lib/tools/cli/format.ts';
import { parseCommandRequest } from '../../../lib/tools/cli/operation-command.ts';
import { deadLetterList } from '../../../lib/tools/operations/declarations/dead-letters.ts';
import { resolveTime } from '../../../lib/tools/operations/fields.ts';
import { formatAge } from '../../../lib/tools/operations/format.ts';
import { testTime } from '../../support/job-rows.ts';

describe('--since', () => {
  it.each([
    ['90s', seconds(90)],
    ['15m', minutes(15)],
    ['2h', hours(2)],
    ['1.5h', minutes(90)],
    ['3d', hours(72)],
    ['2126-09-21T16:13:00+02:00', seconds(20)],
  ])('accepts %s', (text, age) => {
    expect(resolveTime(text, testTime(0))).toBe(testTime(0) - age);
  });

  it.each(['', '15', 'm', '15 m', '-3m', '3w', '2026-12-01', 'constructor'])(
    'rejects %j',
    (text) => {
      expect(() => parseCommandRequest(deadLetterList, { queue: 'a', since: text })).toThrow(
        '--since must be an age such as',
      );
    },
  );
});

describe('the output', () => {
  it.each([
    [0, '0 s'],
    [999, '0 s'],
    [119_999, '119 s'],
    [120_000, '2 min'],
    [7_199_999, '119 min'],
    [7_200_000, '2 h'],
    [172_799_999, '47 h'],
    [172_800_000, '2 days'],
  ])('shows an age of %d ms as %s', (age, text) => {
    expect(formatAge(milliseconds(age))).toBe(text);
  });

  it('shows whether a time is in the past or the future', () => {
    expect(formatTimeAndDistance(testTime(0), testTime(5_000))).toBe(
      '2126-09-21T14:13:20.000Z (5 s ago)',
    );
    expect(formatTimeAndDistance(testTime(5_000), testTime(0))).toBe(
      '2126-09-21T14:13:25.000Z (in 5 s)',
    );
  });

  it('aligns the columns of a table, without trailing spaces', () => {
    const rows = [
      { a: 'wide one', long: undefined },
      { a: 0, long: 'y' },
    ];

    expect(formatTable(rows, undefined)).toEqual(['A         LONG', 'wide one', '0         y']);
  });
});
