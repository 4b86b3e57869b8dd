import { formatKey } from '../../../operations/format.ts';
import type { JobGroupView, JobSummary } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { getJobLook, type Tone } from '../components/looks.ts';

// A *lane* is the drawing of a group: the job that holds the group lock, and those that wait behind it.

const toJob = ({ id }: JobSummary) => toAddress({ kind: 'job', id });

/** Draws the holder of a group, and the next jobs behind it. */
export function Lane({ jobGroup, shown }: { jobGroup: JobGroupView; shown: number }) {
  return (
    <div class="lane">
      {jobGroup.holders.map((job) => {
        const { Icon } = getJobLook(job);
        return (
          <a key={job.id} class={`holder ${getHolderTone(jobGroup, job)}`} href={toJob(job)}>
            <Icon />
            <span>{formatKey(job)}</span>
          </a>
        );
      })}
      {jobGroup.waiting.value.slice(0, shown).map((job) => (
        <a key={job.id} href={toJob(job)}>
          <span>{formatKey(job)}</span>
        </a>
      ))}
      <Rest jobGroup={jobGroup} shown={shown} />
    </div>
  );
}

function Rest({ jobGroup: { waiting }, shown }: { jobGroup: JobGroupView; shown: number }) {
  const count = Math.max(0, waiting.value.length - shown);
  if (count === 0) return null;
  return <small>{waiting.kind === 'read' ? `+${count}` : `${count}+ more`}</small>;
}

function getHolderTone({ isBlocked }: JobGroupView, holder: JobSummary): Tone {
  if (isBlocked) return 'red';
  return holder.reason === 'retry' ? 'amber' : 'blue';
}
