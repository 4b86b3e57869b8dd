import { useState } from 'preact/hooks';
import type { JobsQuery, JobsView } from '../../../operations/jobs/views.ts';
import { toAddress, useQuery } from '../address.ts';
import { api, readBody } from '../api.ts';
import { ListSection, UnreadableJobs } from '../components/section.tsx';
import { Title } from '../components/title.tsx';
import { SubmitButton } from '../job/job-buttons.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { usePoll } from '../use-poll.ts';
import { BulkButtons } from './bulk-buttons.tsx';
import { JobFilters } from './job-filters.tsx';
import { JobTable, type Selection } from './job-table.tsx';

export function JobsPage() {
  const parameters = useQuery<keyof JobsQuery>();
  // The server refuses a tab that it doesn't know.
  const query = parameters as JobsQuery;
  const key = JSON.stringify(query);
  const poll = usePoll(key, () => readBody(api.jobs.$get({ query: parameters })));
  return (
    <>
      <Title text="Jobs">
        <div class="buttons">
          <SubmitButton name={query.name} isPrimary />
        </div>
      </Title>
      <JobFilters query={query} />
      <Loaded poll={poll}>{(view) => <JobList key={key} query={query} view={view} />}</Loaded>
    </>
  );
}

function JobList({ query, view }: { query: JobsQuery; view: JobsView }) {
  const [selection, select] = useState<Selection>(new Map());
  // The link to the next page already says that there are more.
  const { jobs } = view;
  const section =
    jobs.kind === 'cut-off' && jobs.value.length > 0 ? { ...jobs, kind: 'read' as const } : jobs;
  return (
    <section class="card jobs">
      <UnreadableJobs jobs={view.unreadable} />
      <ListSection
        section={section}
        subject="the jobs"
        empty={view.unreadable.length > 0 ? 'No other job matches.' : 'No job matches.'}
      >
        {(rows) => <JobTable jobs={rows} selection={selection} onSelect={select} />}
      </ListSection>
      {view.skipsJobs && (
        <p class="note">
          So many jobs have the same time that this tab leaves some out. The tab “All” has each of
          them.
        </p>
      )}
      <footer>
        <BulkButtons
          query={query}
          selected={[...selection.values()]}
          onDone={() => select(new Map())}
        />
        <small class="end">
          {view.order === 'newest' ? 'Newest first' : 'Roughly in the order in which they continue'}
        </small>
        {query.after && (
          <a class="button" href={toAddress({ kind: 'jobs', ...query, after: undefined })}>
            First page
          </a>
        )}
        {view.next && (
          <a class="button" href={toAddress({ kind: 'jobs', ...query, after: view.next })}>
            {view.order === 'newest' ? 'Older' : 'Next'}
          </a>
        )}
      </footer>
    </section>
  );
}
