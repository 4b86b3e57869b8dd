import { Fragment } from 'preact';
import { formatNumber } from '../../../operations/format.ts';
import type { ChildrenProgress, ChildrenView } from '../../../operations/jobs/views.ts';
import { Heading } from '../components/card.tsx';
import { JobLink, StatusIcon } from '../components/job-link.tsx';
import type { ListAddress } from '../components/list.tsx';
import { Unreadable } from '../components/read-result.tsx';
import { Table } from '../components/table.tsx';

/** Has a part for each `job.all` or `job.call`. */
export function ChildrenCard({
  steps,
  list,
  onCount,
}: {
  steps: readonly ChildrenView[];
  list: ListAddress<'job/children'>;
  onCount(): void;
}) {
  return (
    <section class="card">
      {steps.map(({ spanId, name, count, progress }) => (
        <Fragment key={spanId}>
          <Heading title="Children" note={`${formatNumber(count)} in ${name}`} />
          {count > 1 && (
            <p class="note buttons">
              <a href={list.toAddress({ step: name, outcome: undefined })}>List all</a>
              <a href={list.toAddress({ step: name, outcome: 'failed or cancelled' })}>
                List the failed ones
              </a>
            </p>
          )}
          {progress === undefined && (
            <p class="note">
              Counting them takes about one read unit for every 100.{' '}
              <button type="button" class="link" onClick={onCount}>
                Count them
              </button>
            </p>
          )}
          {progress?.kind === 'failed' && (
            <Unreadable subject="the children" reason={progress.reason} />
          )}
          {progress && progress.kind !== 'failed' && <Progress progress={progress.value} />}
        </Fragment>
      ))}
    </section>
  );
}

function Progress({ progress }: { progress: ChildrenProgress }) {
  const { succeeded, failed, open, examples } = progress;
  return (
    <>
      <p class="note buttons">
        {failed > 0 && <span class="pill red">{formatNumber(failed)} failed or cancelled</span>}
        {open > 0 && <span class="pill blue">{formatNumber(open)} unfinished</span>}
        <span class="pill green">{formatNumber(succeeded)} succeeded</span>
      </p>
      {examples.length > 0 && (
        <Table
          rows={examples}
          getKey={({ id }) => id}
          columns={[
            {
              title: 'Key',
              isUntitled: true,
              render: (job) => (
                <>
                  <StatusIcon job={job} />
                  <JobLink job={job} />
                </>
              ),
            },
            {
              title: 'Status',
              isUntitled: true,
              render: (job) =>
                job.status === 'failed' ? <code>{job.error}</code> : <small>{job.label}</small>,
            },
          ]}
        />
      )}
    </>
  );
}
