import type { ScheduleView } from '../../../operations/schedules.ts';
import { toAddress } from '../address.ts';
import { NameLink } from '../components/job-link.tsx';
import { looks } from '../components/looks.ts';
import { ResultList } from '../components/read-result.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

const columns: readonly Column<ScheduleView>[] = [
  {
    title: 'Schedule',
    render: ({ id, job }) => <NameLink to={{ kind: 'jobs', name: job }} text={id} />,
  },
  { title: 'Cron', class: 'wide tight', render: ({ cron }) => <code>{cron}</code> },
  { title: 'Time zone', class: 'wide', render: ({ timeZone }) => timeZone },
  { title: 'Next run', render: (schedule) => <NextRun schedule={schedule} /> },
  { title: 'Last job', render: (schedule) => <LastJob schedule={schedule} /> },
  { title: 'Skipped runs', class: 'wide number', render: ({ skippedRuns }) => skippedRuns },
];

export function SchedulesPage() {
  const poll = useRead('schedules', {});
  return (
    <>
      <Title text="Schedules" />
      <Loaded poll={poll}>
        {(result) => (
          <section class="card">
            <ResultList result={result} subject="the schedules" empty="No job has a schedule.">
              {(schedules) => <Table rows={schedules} columns={columns} getKey={({ id }) => id} />}
            </ResultList>
          </section>
        )}
      </Loaded>
    </>
  );
}

function NextRun({ schedule: { nextRunTime, state } }: { schedule: ScheduleView }) {
  return (
    <>
      <Time time={nextRunTime} as="distance" />{' '}
      <small class="wide">
        <Time time={nextRunTime} />
      </small>{' '}
      {state === 'overdue' && <span class="pill red">Overdue</span>}
    </>
  );
}

function LastJob({ schedule: { lastJob, lastRunTime } }: { schedule: ScheduleView }) {
  if (lastJob === undefined || lastRunTime === undefined) return <small>none yet</small>;
  if (lastJob.status === undefined) return <small>expired</small>;
  const { Icon, tone } = looks[lastJob.status];
  return (
    <>
      <Icon class={tone} />
      <a href={toAddress({ kind: 'job', id: lastJob.id })}>{lastJob.status}</a>{' '}
      <small>
        (scheduled <Time time={lastRunTime} as="distance" />)
      </small>
    </>
  );
}
