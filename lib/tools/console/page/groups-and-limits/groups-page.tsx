import { toAddress } from '../address.ts';
import { FilterField } from '../components/filter-field.tsx';
import { Title } from '../components/title.tsx';
import { FailingMessagesIfAny, useFailingMessages } from '../queues/failing-messages.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';
import { GroupTable } from './group-table.tsx';

export function GroupsPage() {
  const poll = useRead('groups', {});
  return (
    <>
      <Title text="Groups">
        <div class="buttons">
          <FilterField
            label="Key of a group"
            toAddress={(text) => toAddress({ kind: text ? 'search' : 'groups', text })}
          />
        </div>
      </Title>
      <p class="intro">
        The jobs or messages of a group run one at a time. These are the blocked groups, and those
        that have waited longest.
      </p>
      <Loaded poll={poll}>
        {(groups) => (
          <section class="card">
            <GroupTable groups={groups} />
          </section>
        )}
      </Loaded>
      <FailingMessagesIfAny poll={useFailingMessages()} />
    </>
  );
}
