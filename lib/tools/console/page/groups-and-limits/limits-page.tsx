import { Fragment } from 'preact';
import { formatCount, formatLength } from '../../../operations/format.ts';
import type { LimitView } from '../../../operations/jobs/views.ts';
import { toAddress, useQuery } from '../address.ts';
import { Card } from '../components/card.tsx';
import { FilterField } from '../components/filter-field.tsx';
import { ResultList } from '../components/read-result.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';
import { SemaphoreTable } from './semaphore-table.tsx';
import { Slots } from './slots.tsx';

/** Shows all limits, or the one that the address names. */
export function LimitsPage() {
  const query = useQuery<'name' | 'key'>();
  const poll = useRead('limits', query);
  return (
    <>
      <Title text={query.name ?? 'Limits'} trail={query.name ? [['Limits', 'limits']] : []} />
      <Loaded poll={poll}>
        {(limits) =>
          limits.length === 0 ? (
            <p class="card note">No job has a limit.</p>
          ) : (
            limits.map((limit) => <LimitCard key={limit.name} limit={limit} searched={query.key} />)
          )
        }
      </Loaded>
    </>
  );
}

function LimitCard({ limit, searched }: { limit: LimitView; searched: string | undefined }) {
  const { name, hasKey, keys } = limit;
  const search = (
    <FilterField
      label={`Key of ${name}`}
      value={searched}
      toAddress={(key) => toAddress({ kind: 'limit', name, key })}
    />
  );
  return (
    <Card title={name} note={describeLimit(limit)} end={hasKey && search}>
      <ResultList
        result={keys}
        subject={`the slots of ${name}`}
        empty="No job waits for a slot. To see which jobs of a key are running, search for that key."
      >
        {(found) =>
          found.map((limitKey) => (
            <Fragment key={limitKey.key}>
              <Slots limit={limit} limitKey={limitKey} />
              <SemaphoreTable semaphore={limitKey} />
            </Fragment>
          ))
        }
      </ResultList>
    </Card>
  );
}

function describeLimit({ concurrency, interval, hasKey }: LimitView): string {
  const rate = interval === undefined ? '' : `, and one start every ${formatLength(interval)}`;
  return `${formatCount(concurrency, 'job')} at once${rate}${hasKey ? ', for each key' : ''}`;
}
