import { formatCount } from '../../../operations/format.ts';
import type { ActionSummary, TenantDetails } from '../../../operations/tenants/tenant.ts';
import { link, say } from '../../../operations/text.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { Card } from '../components/card.tsx';
import { FactList } from '../components/fact-list.tsx';
import { NameLink, Status } from '../components/job-link.tsx';
import { Filters, useListAddress } from '../components/list.tsx';
import { Sentence } from '../components/sentence.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { capitalize } from '../format.ts';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

/** Shows the tenant that the address names. lanekeeper keeps no list of tenants, so the page otherwise asks for one. */
export function TenantPage() {
  const list = useListAddress('tenant');
  const { tenant } = list.filters;
  const poll = useRead('tenant', tenant ? list.request : undefined);
  if (!tenant)
    return (
      <>
        <Title text="Tenants" />
        <p class="intro">Enter a tenant exactly as the setting “tenant” of your jobs returns it.</p>
        <Filters list={list} button="Open" />
      </>
    );
  return (
    <>
      {!poll.answer && <Title text={tenant} trail={trail} />}
      <Loaded poll={poll}>{(details) => <Tenant details={details} />}</Loaded>
    </>
  );
}

const trail = [['Tenants', 'tenant']] as const;

const tones = {
  open: 'green',
  closing: 'blue',
  closed: 'grey',
  erasing: 'blue',
  erased: 'grey',
} as const;

function Tenant({ details }: { details: TenantDetails }) {
  const { tenant, status, sentence, advice, blocker, pending, recent, notErased } = details;
  const actions = [...pending.toReversed(), ...recent];
  return (
    <>
      <Title text={tenant} trail={trail}>
        <span class={`pill ${tones[status]}`}>{capitalize(status)}</span>
        {blocker && <span class="pill red">Blocked</span>}
        <Buttons details={details} />
      </Title>
      <div class="intro">
        <p>
          <Sentence text={sentence} /> <Sentence text={describeCounts(details)} />
        </p>
        <FactList facts={advice} />
      </div>
      <Card title="Actions" note="newest first">
        {details.hasMorePending && <p class="note">More actions wait behind these.</p>}
        {actions.length > 0 ? (
          <Table rows={actions} columns={columns} getKey={({ id }) => id} />
        ) : (
          <p class="note">Nobody has closed, erased or reopened this tenant recently.</p>
        )}
      </Card>
      {notErased.length > 0 && (
        <Card title="What an erasure doesn't reach">
          <div class="note">
            <FactList facts={notErased.map((place) => [place])} />
          </div>
        </Card>
      )}
    </>
  );
}

function Buttons({ details: { tenant, status, pending, blocker } }: { details: TenantDetails }) {
  const request = { tenant };
  const last = pending.at(-1)?.action;
  // The buttons depend on the state that the pending actions lead to.
  const willBeOpen = last ? last === 'reopen' : status === 'open';
  const isAbandoned = !last && status === 'closing';
  const hasFailedErasure = blocker?.job.action === 'erase';
  return (
    <div class="buttons">
      {(willBeOpen || isAbandoned) && (
        <ActionButton operation="tenant/close" label="Close" request={request} />
      )}
      {!willBeOpen && <ActionButton operation="tenant/reopen" label="Reopen" request={request} />}
      {(last !== 'erase' || hasFailedErasure) && (
        <ActionButton
          operation="tenant/erase"
          label={hasFailedErasure ? 'Retry the erasure' : 'Erase'}
          request={request}
        />
      )}
    </div>
  );
}

function describeCounts(details: TenantDetails) {
  const { tenant, status, jobCount, scheduleCount, cancelled, remaining } = details;
  const schedules =
    scheduleCount && say` and ${link(scheduleCount, { kind: 'schedules', tenant })}`;
  const closing = status !== 'open' && ` Closing has cancelled ${formatCount(cancelled, 'job')}.`;
  const erasure =
    remaining !== undefined &&
    ` At the erasure's last count, ${formatCount(remaining, 'job')} remained.`;
  return say`The tenant has ${link(jobCount, { kind: 'jobs', tenant })}${schedules}.${closing}${erasure}`;
}

const columns: readonly Column<ActionSummary>[] = [
  {
    title: 'Action',
    render: ({ id, action }) => (
      <NameLink to={{ kind: 'job', id }} text={capitalize(action ?? 'unknown')} />
    ),
  },
  { title: 'Status', class: 'tight', render: (job) => <Status job={job} /> },
  { title: 'What is happening', render: ({ activity }) => <Sentence text={activity} /> },
  { title: 'Submitted', render: (job) => <Time time={job.submittedAt} as="distance" /> },
];
