import { formatKey } from '../../../operations/format.ts';
import type { JobSummary } from '../../../operations/jobs/views.ts';
import type { LinkTarget } from '../../../operations/text.ts';
import { toAddress } from '../address.ts';
import { capitalize } from '../format.ts';
import { getJobLook } from './looks.ts';

export function JobLink({ job: { id, key } }: { job: Pick<JobSummary, 'id' | 'key'> }) {
  return <NameLink to={{ kind: 'job', id }} text={formatKey({ key })} />;
}

export function NameLink({ to, text }: { to: LinkTarget; text: string }) {
  return (
    <a class="name" href={toAddress(to)} title={text}>
      {text}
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
