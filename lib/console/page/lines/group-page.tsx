import type { Cause, GroupView } from '../../../operations/jobs/views.ts';
import { toAddress, useQuery } from '../address.ts';
import { api, readBody } from '../api.ts';
import { Card } from '../components/card.tsx';
import { Finding } from '../components/finding.tsx';
import { type Look, looks } from '../components/looks.ts';
import { Title } from '../components/title.tsx';
import { OfferButtons } from '../job/job-buttons.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { usePoll } from '../use-poll.ts';
import { LargeLane } from './lane.tsx';
import { LineTable } from './line-table.tsx';

export function GroupPage() {
  const { name = '', key = '' } = useQuery<'name' | 'key'>();
  const poll = usePoll('group', () => readBody(api.group.$get({ query: { name, key } })));
  const trail = [['Groups', 'groups'], [name]] as const;
  const allJobs = <a href={toAddress({ kind: 'jobs', group: key })}>All jobs of this group</a>;
  return (
    <>
      {!poll.answer && <Title text={key} trail={trail} />}
      <Loaded poll={poll}>
        {(view) => (
          <>
            <Title text={key} trail={trail}>
              {view.line.isBlocked && <span class="pill red">Blocked</span>}
            </Title>
            <section class="card" aria-label="Why the group waits">
              <LargeLane line={view.line} lastEnded={view.lastEnded} />
              <Chain causes={view.causes} />
            </section>
            <Card title="The line" note="in the order in which the jobs will run" end={allJobs}>
              <LineTable line={view.line} />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}

function Chain({ causes }: Pick<GroupView, 'causes'>) {
  if (causes.length === 0)
    return <p class="note">This group has no open job, so the next one starts at once.</p>;
  return (
    <ol class="chain">
      {causes.map((cause, index) => (
        <Finding
          key={index}
          look={getCauseLook(cause)}
          title={cause.title}
          detail={cause.detail}
          buttons={
            cause.offers.length > 0 && (
              <OfferButtons offers={cause.offers} hasPrimary={index === causes.length - 1} />
            )
          }
        />
      ))}
    </ol>
  );
}

function getCauseLook({ kind }: Cause): Look {
  if (kind === 'line') return looks.turn;
  return kind === 'notification' ? { ...looks.notification, tone: 'amber' } : looks[kind];
}
