import type { GroupLine, GroupsView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { NameLink } from '../components/job-link.tsx';
import { ListSection } from '../components/section.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Lane } from './lane.tsx';

const toGroup = ({ name, key }: GroupLine) => toAddress({ kind: 'group', name, key });

const columns: readonly Column<GroupLine>[] = [
  {
    title: 'Group',
    render: ({ name, key }) => <NameLink to={{ kind: 'group', name, key }} text={key} />,
  },
  { title: 'Jobs', class: 'wide lane-cell', render: (line) => <Lane line={line} shown={2} /> },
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
    <ListSection section={groups} subject="the groups" empty="No job waits behind another.">
      {(lines) => <Table rows={lines} columns={columns} getKey={toGroup} />}
    </ListSection>
  );
}
