import { useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { JobsQuery } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { api, readBody } from '../api.ts';
import { FilterField } from '../components/filter-field.tsx';
import { Count } from '../components/section.tsx';
import { useSource } from '../shell/source.ts';
import { usePoll } from '../use-poll.ts';

const tabs = [
  ['all', 'All'],
  ['active', 'Queued or running'],
  ['waiting', 'Waiting'],
  ['failed', 'Failed'],
] as const;

export function JobFilters({ query }: { query: JobsQuery }) {
  const { tab: currentTab = 'all', name, group } = query;
  const { route } = useLocation();
  const { kind, catalog } = useSource();
  // Counting takes 16 read units for each job name, which is twice as much as the list takes.
  const [isCounting, setCounting] = useState(kind !== 'deployment');
  // No index counts the jobs of one group.
  const counts = usePoll(isCounting && !group ? `counts ${name}` : undefined, () =>
    readBody(api.counts.$get({ query: name ? { name } : {} })),
  ).answer?.data;
  const withFilter = (change: JobsQuery) =>
    toAddress({ kind: 'jobs', ...query, after: undefined, ...change });
  return (
    <div class="filters">
      <nav class="tabs" aria-label="Status">
        {tabs.map(([tab, label]) => (
          <a
            key={tab}
            href={withFilter({ tab })}
            aria-current={tab === currentTab ? 'true' : undefined}
          >
            {label} {tab !== 'all' && counts && <Count section={counts[tab]} />}
          </a>
        ))}
      </nav>
      {!isCounting && !group && (
        <button type="button" class="link" onClick={() => setCounting(true)}>
          Show counts
        </button>
      )}
      <select
        aria-label="Job name"
        value={name ?? ''}
        onChange={(event) => route(withFilter({ name: event.currentTarget.value || undefined }))}
      >
        <option value="">All job names</option>
        {catalog.jobs.map((job) => (
          <option key={job.name}>{job.name}</option>
        ))}
      </select>
      <FilterField label="Group" value={group} toAddress={(text) => withFilter({ group: text })} />
    </div>
  );
}
