import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect } from 'preact/hooks';
import type { Answer } from '../../answer.ts';
import { Banner } from '../components/banner.tsx';
import { NowContext } from '../components/time.tsx';
import type { Poll } from '../use-poll.ts';

/** What the header says about the data of the current page. */
export interface LastRead extends Omit<Answer<unknown>, 'data'> {
  /** By the browser's steady clock, `performance.now()`. */
  readonly receivedAt: number;
  readonly hasFailed: boolean;
}

export const ReportReadContext = createContext((_read: LastRead | undefined) => {});

interface LoadedProps<Data> {
  readonly poll: Poll<Data>;
  readonly children: (data: Data) => ComponentChildren;
}

/** Shows the main data of a page. If a later read fails, the old data stays, under a warning. */
export function Loaded<Data>({ poll, children }: LoadedProps<Data>) {
  const { answer, error, receivedAt = 0 } = poll;
  const reportRead = useContext(ReportReadContext);
  useEffect(() => {
    reportRead(answer && { ...answer, receivedAt, hasFailed: error !== undefined });
  }, [answer, error, receivedAt, reportRead]);
  return (
    <>
      {error && (
        <Banner tone="red">
          <span>{error.message}</span>
          {answer && <span>What you see below may be out of date.</span>}
        </Banner>
      )}
      {answer && (
        <NowContext.Provider value={answer.now}>{children(answer.data)}</NowContext.Provider>
      )}
      {!answer && !error && <p class="loading">Reading…</p>}
    </>
  );
}
