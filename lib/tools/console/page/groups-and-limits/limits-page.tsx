import { Fragment } from 'preact';
import { listLimits } from '../../../operations/catalog.ts';
import type { LimitKeyView } from '../../../operations/jobs/views.ts';
import { toAddress } from '../address.ts';
import { Filters, Paged, useListAddress } from '../components/list.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { SemaphoreTable } from './semaphore-table.tsx';
import { describeLimit, Slots } from './slots.tsx';

/** Lists the limits and their keys. If the address selects a single one, the page also shows its jobs. */
export function LimitsPage() {
  const list = useListAddress('limits');
  const poll = useRead('limits', list.request);
  const { name, key } = list.request;
  const limits = listLimits(useSource().catalog);
  const withKeys = limits.filter((limit) => limit.hasKey && (name ?? limit.name) === limit.name);
  const isSingle = name !== undefined && (key !== undefined || withKeys.length === 0);
  const empty = key === undefined ? 'No job waits for a limit.' : 'No such limit has keys.';
  return (
    <>
      <Title text={name ?? 'Limits'} trail={name ? [['Limits', 'limits']] : []} />
      {withKeys.map((limit) => (
        <p class="intro" key={limit.name}>
          <b>{limit.name}</b> allows {describeLimit(limit)}.
          {!key && ' A key is listed while jobs wait for it, or if you filter by it.'}
        </p>
      ))}
      {limits.length > 0 && (
        <Filters list={list} choices={{ name: limits.map((each) => each.name) }} />
      )}
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged
              list={list}
              page={page}
              empty={limits.length > 0 ? empty : 'No job has a limit.'}
            >
              {(items) =>
                items.map((item) => (
                  <Fragment key={`${item.name} ${item.key}`}>
                    <Slots limitKey={item} />
                    {isSingle && <Jobs limitKey={item} />}
                  </Fragment>
                ))
              }
            </Paged>
          </section>
        )}
      </Loaded>
    </>
  );
}

function Jobs({ limitKey }: { limitKey: LimitKeyView }) {
  const { used, holders, waiting } = limitKey;
  const name = waiting.value.at(-1)?.name;
  return (
    <>
      <SemaphoreTable
        semaphore={limitKey}
        allJobs={toAddress({ kind: 'jobs', status: 'waiting', name })}
      />
      {used > holders.length && (
        <p class="note">The table has only {holders.length} of the jobs that hold a slot.</p>
      )}
    </>
  );
}
