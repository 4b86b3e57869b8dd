import type { JobSummary, Lane } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { getJobLook, type Tone } from '../components/looks.ts';
import { Time } from '../components/time.tsx';

const toJob = ({ id }: JobSummary) => toAddress({ kind: 'job', id });

/** Draws the holder of a group at the gate, and the next two jobs behind it. */
export function SmallLane({ lane }: { lane: Lane }) {
  return (
    <div class="lane">
      {lane.holders.map((job) => {
        const { Icon } = getJobLook(job);
        return (
          <a key={job.id} class={`holder ${getHolderTone(lane, job)}`} href={toJob(job)}>
            <Icon />
            <span>{job.key}</span>
          </a>
        );
      })}
      {listWaiting(lane, 2).map((job) => (
        <a key={job.id} href={toJob(job)}>
          <span>{job.key}</span>
        </a>
      ))}
      <Rest lane={lane} shown={2} />
    </div>
  );
}

export function LargeLane({ lane, lastEnded }: { lane: Lane; lastEnded: JobSummary | undefined }) {
  return (
    <div class="road">
      <div class="lane">
        {lane.holders.map((job) => (
          <a key={job.id} class={`holder ${getHolderTone(lane, job)}`} href={toJob(job)}>
            <KeyWithIcon job={job} />
            <small>holds the group</small>
          </a>
        ))}
        {listWaiting(lane, 6).map((job) => (
          <a key={job.id} href={toJob(job)}>
            <b>{job.key}</b>
            <small>
              <Time time={job.changedAt} as="age" />
            </small>
          </a>
        ))}
        <Rest lane={lane} shown={6} />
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
      {job.key}
    </b>
  );
}

function Rest({ lane: { waiting }, shown }: { lane: Lane; shown: number }) {
  if (waiting.kind === 'failed') return <small title={waiting.reason}>line not read</small>;
  const count = Math.max(0, waiting.value.length - shown);
  if (count === 0) return waiting.kind === 'cut-off' ? <small>more</small> : null;
  return <small>{waiting.kind === 'read' ? `+${count}` : `${count}+ more`}</small>;
}

function listWaiting({ waiting }: Lane, count: number): readonly JobSummary[] {
  return waiting.kind === 'failed' ? [] : waiting.value.slice(0, count);
}

function getHolderTone({ isStuck }: Lane, holder: JobSummary): Tone {
  if (isStuck) return 'red';
  return holder.reason === 'retry' ? 'amber' : 'blue';
}
