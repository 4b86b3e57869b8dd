import type { Cause, GroupView } from '../../../operations/jobs/views.ts';
import { toAddress, useQuery } from '../address.ts';
import { Card } from '../components/card.tsx';
import { Finding } from '../components/finding.tsx';
import { type Look, looks } from '../components/looks.ts';
import { Title } from '../components/title.tsx';
import { OfferButtons } from '../job/job-buttons.tsx';
import { ErrorCard } from '../queues/error-card.tsx';
import { MessageButtons } from '../queues/failing-messages.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';
import { Lane } from './lane.tsx';
import { SemaphoreTable } from './semaphore-table.tsx';

export function GroupPage() {
  const { name = '', key = '' } = useQuery<'name' | 'key'>();
  const poll = useRead('group', { name, key });
  const isMessage = poll.answer?.data.isSingleMessage;
  const trail = [['Groups', 'groups'], [name]] as const;
  const queueTrail = [
    ['Queues', 'queues'],
    [name, toAddress({ kind: 'queue', name })],
  ] as const;
  const allJobs = toAddress({ kind: 'jobs', group: key });
  return (
    <>
      {!poll.answer && <Title text={key} trail={trail} />}
      <Loaded poll={poll}>
        {({ isBlocked, isPaused, jobGroup, causes }) => (
          <>
            <Title text={isMessage ? `Message ${key}` : key} trail={isMessage ? queueTrail : trail}>
              {isBlocked && <span class="pill red">Blocked</span>}
              {isPaused && <span class="pill amber">Queue paused</span>}
            </Title>
            <section class="card" aria-label={`Why the ${isMessage ? 'message' : 'group'} waits`}>
              {jobGroup && (
                <div class="road">
                  <Lane jobGroup={jobGroup} shown={6} />
                </div>
              )}
              <Chain causes={causes} />
            </section>
            {causes.map(
              ({ message }) => message && <ErrorCard key={message.id} message={message} />,
            )}
            {jobGroup && (
              <Card
                title="Unfinished jobs"
                note="in the order in which they run"
                end={<a href={allJobs}>All jobs of this group</a>}
              >
                <SemaphoreTable semaphore={jobGroup} allJobs={allJobs} />
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Chain({ causes }: Pick<GroupView, 'causes'>) {
  return (
    <ol class="chain">
      {causes.map((cause, index) => (
        <Finding
          key={index}
          look={getCauseLook(cause)}
          title={cause.title}
          detail={cause.detail}
          buttons={renderButtons(cause, index === causes.length - 1)}
        />
      ))}
    </ol>
  );
}

function renderButtons({ message, offers }: Cause, isLast: boolean) {
  if (!message) return offers.length > 0 && <OfferButtons offers={offers} hasPrimary={isLast} />;
  return (
    <>
      <MessageButtons message={message} />
      <a class="button" href={toAddress({ kind: 'failures', name: message.queue })}>
        Show failures
      </a>
    </>
  );
}

function getCauseLook({ kind }: Cause): Look {
  if (kind === 'backlog') return looks.group;
  return kind === 'notification' ? { ...looks.notification, tone: 'amber' } : looks[kind];
}
