import type { ScheduleView } from '../../../operations/schedules.ts';
import type { LinkTarget } from '../../../operations/text.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { NameLink } from '../components/job-link.tsx';
import { Filters, type ListAddress, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { detailColumns, RemoveButton, tenantColumn } from './schedule-columns.tsx';

export function SchedulesPage() {
  const { catalog, hasTenants } = useSource();
  const scheduled = catalog.jobs.filter(
    (job) => job.dynamicSchedules || job.schedules?.length !== 0,
  );
  const list = useListAddress('schedules');
  const poll = useRead('schedules', list.request);
  return (
    <>
      <Title text="Schedules" />
      <p class="intro">
        Clock times are in each schedule's own time zone. A lost run is shown for 4 days, or until
        you submit it. The count of skipped runs includes the lost runs.
      </p>
      <Filters
        list={list}
        choices={{ name: scheduled.map(({ name }) => name) }}
        omit={hasTenants ? [] : ['tenant']}
      />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged
              list={list}
              page={page}
              empty={describeEmptyList(list)}
              footer={offerBulkRemoval(list, page.items)}
            >
              {(schedules) => (
                <Table
                  rows={schedules}
                  columns={chooseColumns(schedules)}
                  getKey={({ id }) => id}
                />
              )}
            </Paged>
          </section>
        )}
      </Loaded>
    </>
  );
}

function describeEmptyList({ filters: { name, type, problem, tenant } }: ListAddress<'schedules'>) {
  if (type ?? problem ?? tenant) return 'No schedule matches.';
  return name ? 'This job has no schedule.' : 'No job has a schedule.';
}

/** The action has no filter by problem, so with that filter it would remove more than the page shows. */
function offerBulkRemoval({ filters }: ListAddress<'schedules'>, shown: readonly ScheduleView[]) {
  const { name, problem, tenant } = filters;
  if (name === undefined || problem !== undefined || !shown.some(isDynamic)) return undefined;
  const request = { name, tenant, all: tenant === undefined };
  return (
    <ActionButton
      operation="schedules/remove"
      list="schedules"
      label="Remove all dynamic schedules"
      request={request}
    />
  );
}

const isDynamic = ({ type }: ScheduleView) => type === 'dynamic';

function chooseColumns(schedules: readonly ScheduleView[]): readonly Column<ScheduleView>[] {
  const tenant = schedules.some((each) => each.tenant !== undefined) ? [tenantColumn] : [];
  const button = schedules.some(isDynamic) ? [buttonColumn] : [];
  return [nameColumn, ...tenant, ...detailColumns, ...button];
}

const nameColumn: Column<ScheduleView> = {
  title: 'Schedule',
  render: (schedule) => <NameLink to={findTarget(schedule)} text={schedule.id} />,
};

const buttonColumn: Column<ScheduleView> = {
  title: 'Actions',
  class: 'tight',
  isUntitled: true,
  render: (schedule) => <RemoveButton schedule={schedule} />,
};

/** The row shows all that we know of a static schedule, so its link leads to its jobs. */
function findTarget({ type, job: name, key, lastJob }: ScheduleView): LinkTarget {
  if (type === 'dynamic') return { kind: 'schedule', name, key };
  return lastJob?.status ? { kind: 'job', id: lastJob.id } : { kind: 'jobs', name };
}
