/*
 * Draws a job's timeline in the web console. Each row has a bar for one *span*, which is a step, an attempt or a wait.
 * A step's own attempts and waits are its `parts`, and get nested rows below it.
 */

import { formatLength } from '../../../operations/format.ts';
import type { ChildrenView, Span } from '../../../operations/jobs/views.ts';
import { Time, useNow } from '../components/time.tsx';
import { getSpanLook, isWork } from './span-look.ts';
import { getEnd, type Mark, placeMarks, type Row } from './waterfall-layout.ts';

interface WaterfallProps {
  readonly rows: readonly Row[];
  /** The steps in which the job starts child jobs and waits for them. */
  readonly childSteps: readonly ChildrenView[];
  /** The id of the selected span. */
  readonly shownId: string;
  onPick(id: string): void;
}

export function Waterfall({ rows, childSteps, shownId, onPick }: WaterfallProps) {
  const now = useNow();
  // There is a *mark* for the start and the end of every span. It gives that time's position on the axis, in percent.
  const marks = placeMarks(rows, now);
  const positions = new Map(marks.map(({ time, position }) => [time, position]));
  return (
    <section class="waterfall" aria-label="Steps, waits and attempts">
      <Axis marks={marks} isOpen={rows.some(({ span }) => span.end === undefined)} />
      {rows.map(({ span, parent }) => {
        const end = getEnd(span, now);
        const left = positions.get(span.start) ?? 0;
        const width = (positions.get(end) ?? 0) - left;
        return (
          <button
            type="button"
            key={span.id}
            class={parent ? 'row nested' : 'row'}
            aria-pressed={span.id === shownId}
            onClick={() => onPick(span.id)}
          >
            <Label span={span} />
            <small class="number tight">{formatLength(end - span.start)}</small>
            <span class="track">
              <i class={getBarClass(span)} style={{ left: `${left}%`, width: `${width}%` }}>
                <EndedChildren step={childSteps.find((step) => step.spanId === span.id)} />
              </i>
            </span>
          </button>
        );
      })}
    </section>
  );
}

function Axis({ marks, isOpen }: { marks: readonly Mark[]; isOpen: boolean }) {
  return (
    <div class="row axis">
      <small>Long waits are not to scale</small>
      <span />
      <span class="track">
        <small>
          <Time time={marks[0]?.time ?? 0} />
        </small>
        <small style={{ right: 0 }}>
          {isOpen ? 'now' : <Time time={marks.at(-1)?.time ?? 0} />}
        </small>
      </span>
    </div>
  );
}

function Label({ span }: { span: Span }) {
  const { Icon, tone } = getSpanLook(span);
  return (
    <span class="label">
      <Icon class={tone} />
      <b>{span.name}</b> <small>{span.note}</small>
      <span class="spoken">, {span.state},</span>
    </span>
  );
}

/** Turns a span's bar into a progress bar for its child jobs. If 30% of them have succeeded, 30% of it is green. */
function EndedChildren({ step }: { step: ChildrenView | undefined }) {
  if (step?.progress?.kind !== 'read') return null;
  const { succeeded, failed } = step.progress.value;
  const toWidth = (part: number) => ({ width: `${(part / step.count) * 100}%` });
  return (
    <>
      {succeeded > 0 && <i class="green" style={toWidth(succeeded)} />}
      {failed > 0 && <i class="red" style={toWidth(failed)} />}
    </>
  );
}

function getBarClass(span: Span): string {
  const open = span.end === undefined ? ' open' : '';
  if (span.parts.length > 0) return `bar parent${open}`;
  return `bar ${isWork(span) ? getSpanLook(span).tone : 'wait'}${open}`;
}
