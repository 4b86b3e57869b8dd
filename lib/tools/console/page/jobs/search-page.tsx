import { Search } from 'lucide-preact';
import { useEffect, useRef } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { Match } from '../../../operations/jobs/search.ts';
import type { Page } from '../../../operations/page.ts';
import { toAddress } from '../address.ts';
import { Finding } from '../components/finding.tsx';
import { Paged, useListAddress } from '../components/list.tsx';
import { looks } from '../components/looks.ts';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

const noMatch =
  "No job, group or limit has this key or ID. It must match exactly. The group of a queue or consumer is found only while one of its messages fails. If a job's definition was removed and none of its jobs is unfinished, search for the job's ID.";

export function SearchPage() {
  const list = useListAddress('search');
  const poll = useRead('search', list.request);
  useJumpToOnlyMatch(poll.answer?.data);
  return (
    <>
      <Title text={`Search for “${list.request.text ?? ''}”`} />
      <Loaded poll={poll}>
        {(page) => (
          <section class="card">
            <Paged list={list} page={page} empty={noMatch}>
              {(matches) => (
                <ul class="findings">
                  {matches.map(({ kind, title, detail, to }) => (
                    <Finding
                      key={`${kind} ${toAddress(to)}`}
                      look={
                        kind === 'failing-message' ? looks.failed : { Icon: Search, tone: 'grey' }
                      }
                      title={title}
                      detail={detail}
                      buttons={
                        <a class="button" href={toAddress(to)}>
                          Open {to.kind}
                        </a>
                      }
                    />
                  ))}
                </ul>
              )}
            </Paged>
          </section>
        )}
      </Loaded>
    </>
  );
}

/**
 * Opens the match if the search is complete and has only one. Only the first answer counts, because the user may be
 * reading the list when one of two matches disappears.
 */
function useJumpToOnlyMatch(page: Page<Match> | undefined): void {
  const { route } = useLocation();
  const firstPage = useRef(page);
  firstPage.current ??= page;
  const { items: [first, second] = [], incomplete = [] } = firstPage.current ?? {};
  const address = first && !second && incomplete.length === 0 ? toAddress(first.to) : undefined;
  useEffect(() => {
    if (address) route(address, true);
  }, [address, route]);
}
