import { formatLength } from '../../../operations/format.ts';
import type { JobSummary } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { JobLink, Status } from '../components/job-link.tsx';
import { Sentence } from '../components/sentence.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';

/** The jobs by their ids, as they were when the user ticked them. */
export type Selection = ReadonlyMap<string, JobSummary>;

interface JobTableProps {
  readonly jobs: readonly JobSummary[];
  readonly selection: Selection;
  onSelect(selection: Selection): void;
}

export function JobTable({ jobs, selection, onSelect }: JobTableProps) {
  function toggle(job: JobSummary) {
    const next = new Map(selection);
    if (!next.delete(job.id)) next.set(job.id, job);
    onSelect(next);
  }
  const checkboxes: Column<JobSummary> = {
    title: 'Selected',
    isUntitled: true,
    class: 'wide checkbox',
    render: (job) => (
      <input
        type="checkbox"
        aria-label={`Select ${job.key}`}
        checked={selection.has(job.id)}
        onChange={() => toggle(job)}
      />
    ),
  };
  return (
    <Table
      rows={jobs}
      columns={[checkboxes, ...columns]}
      getKey={({ id }) => id}
      isSelected={({ id }) => selection.has(id)}
    />
  );
}

const columns: readonly Column<JobSummary>[] = [
  { title: 'Key', render: (job) => <JobLink job={job} /> },
  { title: 'Job', class: 'wide tight', render: ({ name }) => name },
  { title: 'Status', class: 'tight', render: (job) => <Status job={job} /> },
  {
    title: 'Group',
    class: 'wide',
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
    class: 'wide',
    render: (job) => <Time time={job.submittedAt} as="distance" />,
  },
  { title: 'Duration', class: 'wide number', render: (job) => <Duration job={job} /> },
];

function Duration({ job: { status, submittedAt, changedAt } }: { job: JobSummary }) {
  if (['queued', 'running', 'waiting'].includes(status))
    return <Time time={submittedAt} as="age" />;
  return <>{formatLength(changedAt - submittedAt)}</>;
}
