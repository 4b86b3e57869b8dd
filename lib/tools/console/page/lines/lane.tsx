import { formatKey } from '../../../operations/format.ts';
import type { GroupLine, JobSummary } from '../../../operations/jobs/views.ts';
import { listItems } from '../../../operations/section.ts';
import { toAddress } from '../address.ts';
import { getJobLook, type Tone } from '../components/looks.ts';
import { Time } from '../components/time.tsx';

// A *lane* is the drawing of a line: the job that has the turn, and those that wait behind it.

const toJob = ({ id }: JobSummary) => toAddress({ kind: 'job', id });

/** Draws the holder of a group, and the next two jobs behind it. */
export function SmallLane({ line }: { line: GroupLine }) {
  return (
    <div class="lane">
      {line.holders.map((job) => {
        const { Icon } = getJobLook(job);
        return (
          <a key={job.id} class={`holder ${getHolderTone(line, job)}`} href={toJob(job)}>
            <Icon />
            <span>{formatKey(job)}</span>
          </a>
        );
      })}
      {listItems(line.waiting)
        .slice(0, 2)
        .map((job) => (
          <a key={job.id} href={toJob(job)}>
            <span>{formatKey(job)}</span>
          </a>
        ))}
      <Rest line={line} shown={2} />
    </div>
  );
}

export function LargeLane({
  line,
  lastEnded,
}: {
  line: GroupLine;
  lastEnded: JobSummary | undefined;
}) {
  return (
    <div class="road">
      <div class="lane">
        {line.holders.map((job) => (
          <a key={job.id} class={`holder ${getHolderTone(line, job)}`} href={toJob(job)}>
            <KeyWithIcon job={job} />
            <small>first in the group</small>
          </a>
        ))}
        {listItems(line.waiting)
          .slice(0, 6)
          .map((job) => (
            <a key={job.id} href={toJob(job)}>
              <b>{formatKey(job)}</b>
              <small>
                <Time time={job.changedAt} as="age" />
              </small>
            </a>
          ))}
        <Rest line={line} shown={6} />
      </div>
      {lastEnded && (
        <a class={`ended wide ${getJobLook(lastEnded).tone}`} href={toJob(lastEnded)}>
          <KeyWithIcon job={lastEnded} />
          <small>
            {lastEnded.status} <Time time={lastEnded.changedAt} as="distance" />
          </small>
        </a>
      )}
    </div>
  );
}

function KeyWithIcon({ job }: { job: JobSummary }) {
  const { Icon } = getJobLook(job);
  return (
    <b>
      <Icon />
      {formatKey(job)}
    </b>
  );
}

function Rest({ line: { waiting }, shown }: { line: GroupLine; shown: number }) {
  if (waiting.kind === 'failed') return <small title={waiting.reason}>not read</small>;
  const count = Math.max(0, waiting.value.length - shown);
  if (count === 0) return waiting.kind === 'cut-off' ? <small>more</small> : null;
  return <small>{waiting.kind === 'read' ? `+${count}` : `${count}+ more`}</small>;
}

function getHolderTone({ isBlocked }: GroupLine, holder: JobSummary): Tone {
  if (isBlocked) return 'red';
  return holder.reason === 'retry' ? 'amber' : 'blue';
}
