import type { GroupLine, GroupsView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { ListSection } from '../components/section.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { SmallLane } from './lane.tsx';

const toGroup = ({ name, key }: GroupLine) => toAddress({ kind: 'group', name, key });

const columns: readonly Column<GroupLine>[] = [
  {
    title: 'Group',
    render: (line) => (
      <a class="name" href={toGroup(line)}>
        {line.key}
      </a>
    ),
  },
  { title: 'Line', class: 'wide lane-cell', render: (line) => <SmallLane line={line} /> },
  { title: 'Cause', render: ({ cause }) => cause },
  {
    title: 'Waiting',
    class: 'number',
    render({ since, isBlocked }) {
      const age = since !== undefined && <Time time={since} as="age" />;
      return isBlocked ? <b class="red">{age}</b> : age;
    },
  },
];

export function GroupTable({
  groups,
  isUntitled = false,
}: {
  groups: GroupsView;
  isUntitled?: boolean;
}) {
  return (
    <ListSection
      section={groups}
      subject="the groups"
      empty="No job waits for its turn in a group."
    >
      {(lines) => (
        <Table
          rows={lines}
          columns={columns.map((column) => ({ ...column, isUntitled }))}
          getKey={toGroup}
        />
      )}
    </ListSection>
  );
}
