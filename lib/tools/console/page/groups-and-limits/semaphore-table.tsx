import type { JobSummary, SemaphoreView } from '../../../operations/jobs/views.ts';
import { type Column, Table } from '../components/table.tsx';
import { jobColumns } from '../jobs/job-columns.tsx';

interface SemaphoreTableProps {
  readonly semaphore: SemaphoreView;
  /** The address of the list of jobs that also has those that the table leaves out. */
  readonly allJobs: string;
}

/** Lists the holders of a group or a limit, and then the first jobs that wait. */
export function SemaphoreTable({ semaphore: { holders, waiting }, allJobs }: SemaphoreTableProps) {
  const rows = [...holders, ...waiting.value];
  const place: Column<JobSummary> = {
    title: 'Place',
    class: 'tight',
    render: (_, index) => (index < holders.length ? <b>Current</b> : index - holders.length + 1),
  };
  return (
    <>
      {rows.length > 0 && (
        <Table rows={rows} columns={[place, ...jobColumns]} getKey={({ id }) => id} />
      )}
      {waiting.kind === 'cut-off' && (
        <p class="note">
          These are only the first {waiting.value.length} waiting jobs.{' '}
          <a href={allJobs}>Find the others in the list of jobs.</a>
        </p>
      )}
    </>
  );
}
