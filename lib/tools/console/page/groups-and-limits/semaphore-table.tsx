import type { JobSummary, SemaphoreView } from '../../../operations/jobs/views.ts';
import { type Column, Table } from '../components/table.tsx';
import { jobColumns } from '../jobs/job-columns.tsx';

/** Lists the holders of a group or a limit, and then the jobs that wait. */
export function SemaphoreTable({ semaphore: { holders, waiting } }: { semaphore: SemaphoreView }) {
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
      {waiting.kind === 'cut-off' && <p class="note">More jobs wait behind these.</p>}
      {waiting.value.length === 0 && <p class="note">No job waits.</p>}
    </>
  );
}
