import { Search } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { toAddress, useQuery } from '../address.ts';
import { Finding } from '../components/finding.tsx';
import { ResultList } from '../components/read-result.tsx';
import { Title } from '../components/title.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useRead } from '../use-read.ts';

export function SearchPage() {
  const { text = '' } = useQuery<'text'>();
  const { route } = useLocation();
  const poll = useRead('search', { text });
  const found = poll.answer?.data;
  const [first, second] = found?.kind === 'read' ? found.value : [];
  const onlyMatch = first && !second ? toAddress(first.to) : undefined;
  useEffect(() => {
    if (onlyMatch) route(onlyMatch, true);
  }, [onlyMatch, route]);
  return (
    <>
      <Title text={`Search for “${text}”`} />
      <Loaded poll={poll}>
        {(result) => (
          <section class="card">
            <ResultList
              result={result}
              subject="the matches"
              empty="No job, group or limit has this key or ID. It must match exactly. The group of a queue or consumer is found only while one of its messages fails."
            >
              {(matches) => (
                <ul class="findings">
                  {matches.map(({ title, detail, to }) => (
                    <Finding
                      key={toAddress(to)}
                      look={{ Icon: Search, tone: 'grey' }}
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
            </ResultList>
          </section>
        )}
      </Loaded>
    </>
  );
}
