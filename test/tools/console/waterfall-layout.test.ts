import { describe, expect, it } from 'vitest';
import { days, type Instant } from '../../../lib/core/time.ts';
import {
  findRowToShow,
  listRows,
  placeMarks,
} from '../../../lib/tools/console/page/job/waterfall-layout.ts';
import type { Span } from '../../../lib/tools/operations/jobs/views.ts';

function createSpan(id: string, start: number, end?: number, rest: Partial<Span> = {}): Span {
  const times = { start: start as Instant, end: end as Instant | undefined };
  return {
    id,
    kind: 'step',
    name: id,
    note: '',
    state: 'done',
    facts: [],
    parts: [],
    ...times,
    ...rest,
  };
}

const placeAll = (spans: readonly Span[], now: number) =>
  placeMarks(listRows(spans), now).map(({ position }) => Math.round(position));

describe('the waterfall', () => {
  it('keeps a step of 100 ms visible beside a wait of two days', () => {
    expect(placeAll([createSpan('step', 0, 100), createSpan('wait', 100)], days(2))).toEqual([
      0, 5, 100,
    ]);
  });

  it('draws a job that took no time, or that began on a clock ahead of ours, at the left edge', () => {
    expect(placeAll([createSpan('step', 5, 5)], 9)).toEqual([0]);
    expect(placeAll([createSpan('step', 5)], 2)).toEqual([0]);
  });

  it('opens on the attempt that failed last, rather than on its step or a later row', () => {
    const parts = [
      createSpan('first', 0, 1, { state: 'failed' }),
      createSpan('second', 2, 3, { state: 'failed' }),
    ];
    const rows = listRows([
      createSpan('step', 0, 3, { state: 'failed', parts }),
      createSpan('later', 3, 4),
    ]);

    expect(findRowToShow(rows)?.span.id).toBe('second');
  });
});
