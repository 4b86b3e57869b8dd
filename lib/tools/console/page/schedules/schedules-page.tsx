import type { OpenLoss, ScheduleView } from '../../../operations/schedules.ts';
import { NameLink } from '../components/job-link.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { looks } from '../components/looks.ts';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';

const columns: readonly Column<ScheduleView>[] = [
  {
    title: 'Schedule',
    render: ({ id, job, lastJob }) => (
      <NameLink
        to={lastJob?.status ? { kind: 'job', id: lastJob.id } : { kind: 'jobs', name: job }}
        text={id}
      />
    ),
  },
  { title: 'Cron', class: 'tight', render: ({ cron }) => <code>{cron}</code> },
  { title: 'Time zone', render: ({ timeZone }) => timeZone },
  { title: 'Next run', render: (schedule) => <NextRun {...schedule} /> },
  { title: 'Last run', render: (schedule) => <LastRun {...schedule} /> },
  { title: 'Lost runs', render: (schedule) => <LostRuns {...schedule} /> },
  { title: 'Skipped runs', class: 'number', render: ({ skippedRuns }) => skippedRuns },
];

export function SchedulesPage() {
  const scheduled = useSource().catalog.jobs.filter(({ schedules }) => schedules?.length !== 0);
  const list = useListAddress('schedules');
  const poll = useRead('schedules', list.request);
  const empty = list.request.name ? 'This job has no schedule.' : 'No job has a schedule.';
  return (
    <>
      <Title text="Schedules" />
      <p class="intro">
        Clock times are in each schedule's own time zone. A lost run is shown for 4 days, or until
        you submit it. The count of skipped runs includes the lost runs.
      </p>
      <Filters list={list} choices={{ name: scheduled.map(({ name }) => name) }} />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged list={list} page={page} empty={empty}>
              {(schedules) => <Table rows={schedules} columns={columns} getKey={({ id }) => id} />}
            </Paged>
          </section>
        )}
      </Loaded>
    </>
  );
}

function NextRun({ nextRunTime, timeZone, state }: ScheduleView) {
  if (!Number.isFinite(nextRunTime)) return <small>never</small>;
  return (
    <div>
      {formatClockTime(nextRunTime, timeZone)}{' '}
      <small>
        <Time time={nextRunTime} as="distance" />
      </small>{' '}
      {state === 'overdue' && <span class="pill red">Overdue</span>}
    </div>
  );
}

function LastRun({ lastJob, lastRunTime, timeZone }: ScheduleView) {
  if (lastJob === undefined || lastRunTime === undefined) return <small>none yet</small>;
  const { id, status } = lastJob;
  const text = formatClockTime(lastRunTime, timeZone);
  if (status === undefined)
    return (
      <div>
        {text} <small>expired</small>
      </div>
    );
  const { Icon, tone } = looks[status];
  return (
    <>
      <Icon class={tone} />
      <NameLink to={{ kind: 'job', id }} text={text} /> <small>{status}</small>
    </>
  );
}

const causes: Readonly<Record<OpenLoss['reason'], string>> = {
  late: 'The scheduler was down for too long.',
  'input-invalid': 'The input was invalid.',
};

function LostRuns({ lost, laterLost, timeZone }: ScheduleView) {
  if (lost === undefined) return <>–</>;
  return (
    <div>
      {[lost, ...laterLost].map(({ first, last, reason, key }) => (
        <p key={key}>
          <b class="red">
            {formatClockTime(first, timeZone)}
            {first !== last && ` to ${formatClockTime(last, timeZone)}`}
          </b>
          <br />
          <small>
            {causes[reason]} The {first !== last && 'first '}job key is <code>{key}</code>.
          </small>
        </p>
      ))}
    </div>
  );
}

/** For example `Mar 3, 02:30`. */
function formatClockTime(time: number, timeZone: string): string {
  const parts = { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit' } as const;
  return new Intl.DateTimeFormat('en', { ...parts, hourCycle: 'h23', timeZone }).format(time);
}
