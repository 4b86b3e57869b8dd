import { useEffect, useRef } from 'preact/hooks';
import type { ChildrenView } from '../../../operations/jobs/views.ts';
import { Heading } from '../components/card.tsx';
import { Filters, type ListAddress, Paged } from '../components/list.tsx';
import { Table } from '../components/table.tsx';
import { jobColumns } from '../jobs/job-columns.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

interface ChildListProps {
  readonly list: ListAddress<'job/children'>;
  readonly steps: readonly ChildrenView[];
}

/** Lists a job's children page by page, at the end of the job's page. */
export function ChildList({ list, steps }: ChildListProps) {
  const poll = useRead('job/children', list.request);
  const element = useRef<HTMLElement>(null);
  const isLoaded = poll.answer !== undefined;
  useEffect(() => {
    if (isLoaded) element.current?.scrollIntoView();
  }, [isLoaded]);
  return (
    <section class="stack" ref={element} aria-label="List of children">
      <Filters list={list} omit={['id']} choices={{ step: steps.map(({ name }) => name) }} />
      <Loaded poll={poll}>
        {(page) => (
          <div class="card">
            <Heading title="List of children" />
            <Paged list={list} page={page} empty="No child matches.">
              {(jobs) => <Table rows={jobs} columns={jobColumns} getKey={({ id }) => id} />}
            </Paged>
          </div>
        )}
      </Loaded>
    </section>
  );
}
