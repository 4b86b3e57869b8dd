// The table columns and the button that the list of schedules shares with the page of one schedule.

import type { OpenLoss, ScheduleView } from '../../../operations/schedules.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { NameLink } from '../components/job-link.tsx';
import { looks } from '../components/looks.ts';
import type { Column } from '../components/table.tsx';
import { Time } from '../components/time.tsx';

export const tenantColumn: Column<ScheduleView> = {
  title: 'Tenant',
  render: ({ tenant }) =>
    tenant === undefined ? '–' : <NameLink to={{ kind: 'tenant', tenant }} text={tenant} />,
};

export const detailColumns: readonly Column<ScheduleView>[] = [
  { title: 'Cron', class: 'tight', render: ({ cron }) => <code>{cron}</code> },
  { title: 'Time zone', class: 'tight', render: ({ timeZone }) => timeZone },
  { title: 'Next run', render: (schedule) => <NextRun {...schedule} /> },
  { title: 'Last run', render: (schedule) => <LastRun {...schedule} /> },
  { title: 'Lost runs', render: (schedule) => <LostRuns {...schedule} /> },
  { title: 'Skipped runs', class: 'number', render: ({ skippedRuns }) => skippedRuns },
];

/** Only a deployment can remove a static schedule, so that has no button. */
export function RemoveButton({ schedule: { type, job: name, key } }: { schedule: ScheduleView }) {
  if (type === 'static') return null;
  return <ActionButton operation="schedule/remove" label="Remove" request={{ name, key }} />;
}

function NextRun({ nextRunTime, timeZone, state }: ScheduleView) {
  if (state === 'not-deployed') return <span class="pill red">Not deployed</span>;
  if (state === 'tenant-closed') return <small>none, because its tenant is closed</small>;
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
