import type { JobSummary } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { capitalize } from '../format.ts';
import { getJobLook } from './looks.ts';

export function JobLink({ job }: { job: JobSummary }) {
  return (
    <a class="name" href={toAddress({ kind: 'job', id: job.id })}>
      {job.key}
    </a>
  );
}

export function StatusIcon({ job }: { job: JobSummary }) {
  const { Icon, tone } = getJobLook(job);
  return <Icon class={tone} />;
}

export function Status({ job }: { job: JobSummary }) {
  return (
    <>
      <StatusIcon job={job} />
      <span class={`status ${getJobLook(job).tone}`}>{capitalize(job.status)}</span>
    </>
  );
}
