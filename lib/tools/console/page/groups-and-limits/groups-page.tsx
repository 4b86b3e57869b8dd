import { listGroupNames } from '../../../operations/catalog.ts';
import type { JobGroupView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { NameLink } from '../components/job-link.tsx';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { FailingMessagesIfAny, useFailingMessages } from '../queues/failing-messages.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { Lane } from './lane.tsx';

export function GroupsPage() {
  const list = useListAddress('groups');
  const poll = useRead('groups', list.request);
  const isFiltered = Object.values(list.filters).some(Boolean);
  const empty = isFiltered
    ? 'No group of unfinished jobs matches.'
    : 'No job waits behind another job of its group.';
  return (
    <>
      <Title text="Groups" />
      <p class="intro">
        The jobs or messages of a group run one at a time. The groups that a failed job blocks come
        first, and then those whose jobs have waited longest.
      </p>
      <Filters list={list} choices={{ name: listGroupNames(useSource().catalog) }} />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged list={list} page={page} empty={empty}>
              {(groups) => <Table rows={groups} columns={columns} getKey={toGroup} />}
            </Paged>
          </section>
        )}
      </Loaded>
      <FailingMessagesIfAny poll={useFailingMessages()} />
    </>
  );
}

const toGroup = ({ name, key }: JobGroupView) => toAddress({ kind: 'group', name, key });

const columns: readonly Column<JobGroupView>[] = [
  {
    title: 'Group',
    render: ({ name, key }) => (
      <>
        <NameLink to={{ kind: 'group', name, key }} text={key} /> <small>of {name}</small>
      </>
    ),
  },
  {
    title: 'Jobs',
    class: 'lane-cell',
    render: (jobGroup) => <Lane jobGroup={jobGroup} shown={2} />,
  },
  { title: 'Why it waits', render: ({ cause }) => cause },
  {
    title: 'First since',
    class: 'number',
    render({ since, isBlocked }) {
      const age = since !== undefined && <Time time={since} as="distance" />;
      return isBlocked ? <b class="red">{age}</b> : age;
    },
  },
];
