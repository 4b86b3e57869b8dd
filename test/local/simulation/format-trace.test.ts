import { expect, it } from 'vitest';
import type { Instant } from '../../../lib/core/time.ts';
import { compareTraces, formatTrace } from '../../../lib/local/simulation/format-trace.ts';

it('shows both times of a line that came later in the second run', () => {
  const createTrace = (end: number) =>
    [1_000, end].map((time) => ({ time: time as Instant, actor: 'A', text: 'runs' }));

  expect(compareTraces(createTrace(1_001), createTrace(1_002))).toBe(
    'line 2 was "00:00:00.001 A: runs" and then "00:00:00.002 A: runs"',
  );
});

it('shows a time before the start of a trace with a minus sign', () => {
  const lines = [1_000, 100].map((time) => ({ time: time as Instant, actor: 'A', text: 'runs' }));

  expect(formatTrace(lines)).toBe('00:00:00.000 A: runs\n-00:00:00.900 A: runs');
});
