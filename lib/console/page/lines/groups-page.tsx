import { toAddress } from '../address.ts';
import { api, receive } from '../api.ts';
import { FilterField } from '../components/filter-field.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { usePoll } from '../use-poll.ts';
import { LaneTable } from './lane-table.tsx';

export function GroupsPage() {
  const poll = usePoll('groups', () => receive(api.groups.$get()));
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
      <p class="lead">
        The jobs of a group run one at a time. These are the groups that a failed job holds, and
        those that have waited longest.
      </p>
      <Loaded poll={poll}>
        {(groups) => (
          <section class="card">
            <LaneTable groups={groups} />
          </section>
        )}
      </Loaded>
    </>
  );
}
