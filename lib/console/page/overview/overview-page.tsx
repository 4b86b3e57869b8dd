import { Check } from 'lucide-preact';
import { Fragment } from 'preact';
import type { JobTotals, Overview } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { api, readBody } from '../api.ts';
import { Card } from '../components/card.tsx';
import { Count, Unreadable } from '../components/section.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { GroupTable } from '../lines/group-table.tsx';
import { Slots } from '../lines/slots.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { usePoll } from '../use-poll.ts';
import { Alerts } from './alerts.tsx';

export function OverviewPage() {
  const poll = usePoll('overview', () => readBody(api.overview.$get()));
  return (
    <>
      <Title text={poll.answer ? summarize(poll.answer.data) : 'Overview'} />
      <Loaded poll={poll}>
        {({ alerts, groups, jobs, limits, checks }) => (
          <>
            {alerts.length > 0 && <Alerts alerts={alerts} />}
            <div class="columns">
              <div class="stack">
                <Card title="Groups that have waited longest" end={<a href="groups">All groups</a>}>
                  <GroupTable groups={groups} isUntitled />
                </Card>
                {jobs.length > 0 && (
                  <Card title="Jobs" end={<a href="jobs">All jobs</a>}>
                    <Table rows={jobs} columns={totalsColumns} getKey={({ name }) => name} />
                  </Card>
                )}
              </div>
              <div class="stack">
                {limits.length > 0 && <Limits limits={limits} />}
                {checks.length > 0 && <Checks checks={checks} />}
              </div>
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

function summarize({ alerts: { length }, groups }: Overview): string {
  if (length === 0)
    return groups.kind === 'read' ? 'Nothing needs attention' : 'Nothing found in the oldest lines';
  return length === 1 ? '1 thing needs attention' : `${length} things need attention`;
}

const totalsColumns: readonly Column<JobTotals>[] = [
  {
    title: 'Name',
    render: ({ name }) => (
      <a class="name" href={toAddress({ kind: 'jobs', name })}>
        {name}
      </a>
    ),
  },
  {
    title: 'Queued or running',
    class: 'number',
    render: ({ active }) => <Count section={active} />,
  },
  { title: 'In a line', class: 'number', render: ({ inLine }) => <Count section={inLine} /> },
  {
    title: 'Failed',
    class: 'number',
    render: ({ failed }) => <Count section={failed} isProblem />,
  },
  {
    title: 'Longest in a line',
    class: 'number wide',
    render: ({ inLineSince }) =>
      inLineSince === undefined ? '–' : <Time time={inLineSince} as="age" />,
  },
];

function Limits({ limits }: Pick<Overview, 'limits'>) {
  return (
    <Card title="Limits" end={<a href="limits">All limits</a>}>
      {limits.map((limit) => {
        const { name, lines } = limit;
        if (lines.kind === 'failed')
          return <Unreadable key={name} subject={name} reason={lines.reason} />;
        return (
          <Fragment key={name}>
            {lines.value.map((line) => (
              <Slots
                key={line.key}
                limit={limit}
                line={line}
                label={line.key ? `${name}: ${line.key}` : name}
              />
            ))}
            {lines.value.length === 0 && (
              <div class="limit">
                <a href={toAddress({ kind: 'limit', name })}>{name}</a>
                <small>
                  {lines.kind === 'read' ? 'no key has a line' : 'not all keys were read'}
                </small>
              </div>
            )}
          </Fragment>
        );
      })}
    </Card>
  );
}

function Checks({ checks }: Pick<Overview, 'checks'>) {
  return (
    <Card title="Checked, and fine">
      <ul class="checks">
        {checks.map(({ name, detail }) => (
          <li key={name}>
            <Check class="green" />
            <span class="tight">{name}</span>
            <small class="end number">{detail}</small>
          </li>
        ))}
      </ul>
    </Card>
  );
}
