import { summarizeAlerts } from '../../../operations/format.ts';
import type { JobTotals } from '../../../operations/jobs/views.ts';
import type { QueueTotals } from '../../../operations/queues/views.ts';
import { Card } from '../components/card.tsx';
import { NameLink } from '../components/job-link.tsx';
import { Filters, useListAddress } from '../components/list.tsx';
import { createCountColumn } from '../components/read-result.tsx';
import { type Column, Table } from '../components/table.tsx';
import { Time } from '../components/time.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { Alerts } from './alerts.tsx';

/**
 * The web console's overview, which shows the alerts, and the totals of each job and queue.
 *
 * If we know of no CloudWatch alarms, some failures cause no alert. `blindSpot` is then a warning that tells the user
 * to look in the Lambda function's log. We add a link to the queues, because each queue's page says where that log is.
 */
export function OverviewPage() {
  const { kind, catalog } = useSource();
  const list = useListAddress('overview');
  const poll = useRead('overview', list.request);
  const { name } = list.request;
  const summary = poll.answer && !poll.error ? summarizeAlerts(poll.answer.data) : 'Overview';
  const names = [...catalog.jobs, ...catalog.queues].map((each) => each.name);
  return (
    <>
      <Title text={name === undefined ? summary : `${name}: ${summary}`} />
      <Filters list={list} choices={{ name: names }} />
      <Loaded poll={poll}>
        {({ alerts, notes, blindSpot, jobs, queues }) => (
          <>
            {blindSpot && (
              <p class="intro">
                {blindSpot}{' '}
                {kind === 'deployment' && <a href="queues">A queue's page names the log.</a>}
              </p>
            )}
            {alerts.length > 0 && <Alerts alerts={alerts} />}
            {notes.length > 0 && <Alerts alerts={notes} tone="grey" />}
            <div class="columns">
              {jobs.length > 0 && (
                <Card title="Jobs" end={<a href="jobs">All jobs</a>}>
                  <Table rows={jobs} columns={jobColumns} getKey={({ name }) => name} />
                </Card>
              )}
              {queues.length > 0 && (
                <Card title="Queues" end={<a href="queues">All queues</a>}>
                  <Table rows={queues} columns={queueColumns} getKey={({ name }) => name} />
                </Card>
              )}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

const jobColumns: readonly Column<JobTotals>[] = [
  { title: 'Name', render: ({ name }) => <NameLink to={{ kind: 'jobs', name }} text={name} /> },
  createCountColumn('Active', (job) => job.active),
  createCountColumn('Retrying', (job) => job.retrying, 'amber'),
  createCountColumn('Waiting', (job) => job.waiting),
  {
    title: 'Longest wait',
    class: 'number',
    render: ({ waitingSince: time }) => (time === undefined ? '–' : <Time time={time} as="age" />),
  },
  createCountColumn('Failed unexpectedly', (job) => job.failed, 'red'),
];

const queueColumns: readonly Column<QueueTotals>[] = [
  { title: 'Name', render: ({ name }) => <NameLink to={{ kind: 'queue', name }} text={name} /> },
  createCountColumn('Messages', (queue) => queue.messages),
  createCountColumn('Failing', (queue) => queue.failing, 'red'),
  createCountColumn('Dead letters', (queue) => queue.deadLetters, 'red'),
];
