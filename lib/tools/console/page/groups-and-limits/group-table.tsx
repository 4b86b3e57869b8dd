import type { GroupsView, JobGroupView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { NameLink } from '../components/job-link.tsx';
import { ResultList } from '../components/read-result.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Lane } from './lane.tsx';

const toGroup = ({ name, key }: JobGroupView) => toAddress({ kind: 'group', name, key });

const columns: readonly Column<JobGroupView>[] = [
  {
    title: 'Group',
    render: ({ name, key }) => <NameLink to={{ kind: 'group', name, key }} text={key} />,
  },
  {
    title: 'Jobs',
    class: 'wide lane-cell',
    render: (jobGroup) => <Lane jobGroup={jobGroup} shown={2} />,
  },
  { title: 'First job', render: ({ cause }) => cause },
  {
    title: 'First since',
    class: 'number',
    render({ since, isBlocked }) {
      const age = since !== undefined && <Time time={since} as="distance" />;
      return isBlocked ? <b class="red">{age}</b> : age;
    },
  },
];

export function GroupTable({ groups }: { groups: GroupsView }) {
  return (
    <ResultList result={groups} subject="the groups" empty="No job waits behind another.">
      {(jobGroups) => <Table rows={jobGroups} columns={columns} getKey={toGroup} />}
    </ResultList>
  );
}
