import type { ComponentChildren } from 'preact';
import { Banner } from '../components/banner.tsx';
import { NowContext } from '../components/time.tsx';
import type { Poll } from '../use-read.ts';

interface LoadedProps<Data> {
  readonly poll: Poll<Data>;
  readonly children: (data: Data) => ComponentChildren;
}

/** Shows data from the server. If a later read fails, the old data stays, under a warning. */
export function Loaded<Data>({ poll: { answer, error }, children }: LoadedProps<Data>) {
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
