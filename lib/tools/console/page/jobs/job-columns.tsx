import { formatLength } from '../../../operations/format.ts';
import type { JobSummary } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { JobLink, Status } from '../components/job-link.tsx';
import { Sentence } from '../components/sentence.tsx';
import type { Column } from '../components/table.tsx';
import { Time } from '../components/time.tsx';

export const jobColumns: readonly Column<JobSummary>[] = [
  { title: 'Key', render: (job) => <JobLink job={job} /> },
  { title: 'Job', class: 'tight', render: ({ name }) => name },
  { title: 'Status', class: 'tight', render: (job) => <Status job={job} /> },
  {
    title: 'Group',
    render: ({ group }) =>
      group && (
        <a class="plain name" href={toAddress({ kind: 'group', ...group })}>
          {group.key}
        </a>
      ),
  },
  { title: 'What is happening', render: ({ activity }) => <Sentence text={activity} /> },
  {
    title: 'Submitted',
    render: (job) => <Time time={job.submittedAt} as="distance" />,
  },
  { title: 'Duration', class: 'number', render: (job) => <Duration job={job} /> },
];

function Duration({ job: { status, submittedAt, changedAt } }: { job: JobSummary }) {
  if (['queued', 'running', 'waiting'].includes(status))
    return <Time time={submittedAt} as="age" />;
  return <>{formatLength(changedAt - submittedAt)}</>;
}
