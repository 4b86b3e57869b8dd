import type { Span } from '../../../operations/jobs/views.ts';

export interface Row {
  readonly span: Span;
  /** The step that an attempt or a wait belongs to. */
  readonly parent?: Span;
}

export function listRows(spans: readonly Span[]): readonly Row[] {
  return spans.flatMap((span) => [
    { span },
    ...span.parts.map((part) => ({ span: part, parent: span })),
  ]);
}

/** Returns the newest failure, or else the last row. */
export function findRowToShow(rows: readonly Row[]): Row | undefined {
  const failures = rows.filter(({ span }) => span.state === 'failed');
  // The sort is stable, so an attempt wins against the step that ended with it.
  return failures.toSorted((a, b) => (a.span.end ?? 0) - (b.span.end ?? 0)).at(-1) ?? rows.at(-1);
}

/** A moment at which a span starts or ends, and where it is drawn, from 0 to 100. */
export interface Mark {
  readonly time: number;
  readonly position: number;
}

/**
 * Places every start and end, oldest first.
 *
 * A job may run a step for 100 ms and then wait for two days. Drawn to scale, the step would be invisible. So the
 * distance between two neighbouring marks grows only with the logarithm of the time between them.
 */
export function placeMarks(rows: readonly Row[], now: number): readonly Mark[] {
  const times = [...new Set(rows.flatMap(({ span }) => [span.start, getEnd(span, now)]))].sort(
    (a, b) => a - b,
  );
  let total = 0;
  const marks = times.map((time, index) => {
    total += Math.log1p((time - (times[index - 1] ?? time)) / 100);
    return { time, distance: total };
  });
  return marks.map(({ time, distance }) => ({ time, position: (distance / (total || 1)) * 100 }));
}

/** The clock of a worker may be ahead of that of the console. */
export const getEnd = ({ start, end }: Span, now: number): number => Math.max(start, end ?? now);
