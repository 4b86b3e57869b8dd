import type { JobSummary, LineView } from '../../../operations/jobs/views.ts';
import { listItems } from '../../../operations/section.ts';
import { JobLink, Status } from '../components/job-link.tsx';
import { Unreadable, UnreadableJobs } from '../components/section.tsx';
import { Sentence } from '../components/sentence.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';

const columns: readonly Column<JobSummary>[] = [
  { title: 'Key', render: (job) => <JobLink job={job} /> },
  { title: 'Job', class: 'wide tight', render: ({ name }) => name },
  { title: 'Status', class: 'wide tight', render: (job) => <Status job={job} /> },
  { title: 'What is happening', render: ({ activity }) => <Sentence text={activity} /> },
  { title: 'Submitted', class: 'wide', render: (job) => <Time time={job.submittedAt} /> },
  {
    title: 'Changed',
    class: 'number wide',
    render: (job) => <Time time={job.changedAt} as="distance" />,
  },
];

/** Lists the holders of a group or a limit, and then the jobs that wait. */
export function LineTable({ line: { holders, waiting, unreadable } }: { line: LineView }) {
  const rows = [...holders, ...listItems(waiting)];
  const place: Column<JobSummary> = {
    title: 'Place',
    class: 'tight',
    render: (_, index) => (index < holders.length ? <b>Current</b> : index - holders.length + 1),
  };
  return (
    <>
      <UnreadableJobs jobs={unreadable} />
      {waiting.kind === 'failed' && (
        <Unreadable subject="the waiting jobs" reason={waiting.reason} />
      )}
      {rows.length > 0 && (
        <Table rows={rows} columns={[place, ...columns]} getKey={({ id }) => id} />
      )}
      {waiting.kind === 'cut-off' && <p class="note">More jobs wait behind these.</p>}
      {waiting.kind === 'read' && waiting.value.length + unreadable.length === 0 && (
        <p class="note">No job waits.</p>
      )}
    </>
  );
}
