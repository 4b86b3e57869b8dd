import { useRef, useState } from 'preact/hooks';
import { formatKey } from '../../../operations/format.ts';
import type { JobDetails } from '../../../operations/jobs/views.ts';
import { linkTenant, say } from '../../../operations/text.ts';
import { toAddress, useQuery } from '../address.ts';
import { FactList } from '../components/fact-list.tsx';
import { useListAddress } from '../components/list.tsx';
import { getJobLook } from '../components/looks.ts';
import { Sentence } from '../components/sentence.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { ChangesCard } from './changes-card.tsx';
import { ChildList } from './child-list.tsx';
import { ChildrenCard } from './children-card.tsx';
import type { DataAccess } from './data-access.tsx';
import { DataCard } from './data-card.tsx';
import { EraseButton, OfferButtons } from './job-buttons.tsx';
import { SpanPanel } from './span-panel.tsx';
import { Waterfall } from './waterfall.tsx';
import { findRowToShow, listRows } from './waterfall-layout.ts';

/** The web console's page for one job. `useRead` keeps fetching the job from the console's server. */
export function JobPage() {
  const { id = '' } = useQuery<'id'>();
  // A job's data, such as its input, may be personal. So for a deployment, we fetch it only after the user asks for it.
  const [isRevealed, setRevealed] = useState(!useSource().isDataHidden);
  // Counting a very large number of child jobs is expensive, so the server does that only if the user asks.
  const [countsAllChildren, setCountsAllChildren] = useState(false);
  const poll = useRead('job', countsAllChildren ? { id, countsAllChildren: 'true' } : { id });
  const dataPoll = useRead('job/data', isRevealed ? { id } : undefined);
  // While the data is hidden, the cards show a button that calls `reveal`.
  const access = { ...dataPoll, reveal: isRevealed ? undefined : () => setRevealed(true) };
  // A link that sets the list's step opens it. Choosing all steps there must not close it again.
  const children = useListAddress('job/children', { prefix: 'children', fixed: { id } });
  const showsChildren = useRef(false);
  showsChildren.current ||= Object.keys(children.request).length > 1;
  return (
    <>
      {poll.error && !poll.answer && <Title text={id} trail={[['Jobs', 'jobs']]} />}
      <Loaded poll={poll}>
        {(details) => (
          <>
            <JobTitle details={details} />
            <History details={details} access={access} />
            <div class="thirds">
              <DataCard job={details.job} access={access} />
              {details.children.length > 0 && (
                <ChildrenCard
                  steps={details.children}
                  list={children}
                  onCount={() => setCountsAllChildren(true)}
                />
              )}
              <ChangesCard details={details} />
            </div>
            {showsChildren.current && <ChildList list={children} steps={details.children} />}
          </>
        )}
      </Loaded>
    </>
  );
}

/** Shows the job's state in a `sentence`, any `advice` for repairing it, and buttons for its actions (`offers`). */
function JobTitle({ details: { job, sentence, advice, offers } }: { details: JobDetails }) {
  const { Icon, tone } = getJobLook(job);
  const jobListAddress = toAddress({ kind: 'jobs', name: job.name });
  return (
    <>
      <Title
        text={formatKey(job)}
        trail={[
          ['Jobs', 'jobs'],
          [job.name, jobListAddress],
        ]}
      >
        <span class={`pill ${tone}`}>
          <Icon />
          {job.label}
        </span>
        <div class="buttons">
          <OfferButtons offers={offers} hasPrimary />
          <EraseButton job={job} />
        </div>
      </Title>
      <div class="intro">
        <p>
          <Sentence text={sentence} />
        </p>
        {job.tenant !== undefined && (
          <p>
            <Sentence text={say`It belongs to the tenant ${linkTenant(job.tenant)}.`} />
          </p>
        )}
        <FactList facts={advice} />
      </div>
    </>
  );
}

/**
 * Shows the job's timeline (`Waterfall`), which has a row for each *span*: a step, an attempt or a wait. A panel shows
 * the details of one row. Until the user picks a row, the panel shows the newest failure, or else the last row.
 */
function History({ details, access }: { details: JobDetails; access: DataAccess }) {
  const [pickedId, pick] = useState<string>();
  const rows = listRows(details.waterfall);
  const shown = rows.find(({ span }) => span.id === pickedId) ?? findRowToShow(rows);
  if (shown === undefined) return null;
  return (
    <div class="card split">
      <Waterfall rows={rows} childSteps={details.children} shownId={shown.span.id} onPick={pick} />
      <SpanPanel row={shown} access={access} />
    </div>
  );
}
