import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { api, readBody } from '../api.ts';
import { Banner, ErrorBanner } from '../components/banner.tsx';
import { NowContext } from '../components/time.tsx';
import { findPage } from '../pages.tsx';
import { UpdatesContext, useUpdatesState } from '../updates.ts';
import { usePoll } from '../use-poll.ts';
import { Header } from './header.tsx';
import { type LastRead, ReportReadContext } from './loaded.tsx';
import { OverlaysProvider } from './overlays.tsx';
import { Sidebar } from './sidebar.tsx';
import { SourceContext, useSource } from './source.ts';

export function App() {
  return (
    <UpdatesContext.Provider value={useUpdatesState()}>
      <Connection />
    </UpdatesContext.Provider>
  );
}

function Connection() {
  const { answer, error } = usePoll('source', () => readBody(api.source.$get()));
  if (answer === undefined)
    return (
      <main class="alone">
        <ErrorBanner error={error} />
      </main>
    );
  return (
    <SourceContext.Provider value={answer.data}>
      <NowContext.Provider value={answer.now}>
        <OverlaysProvider>
          <Frame />
        </OverlaysProvider>
      </NowContext.Provider>
    </SourceContext.Provider>
  );
}

function Frame() {
  const source = useSource();
  const { path, query } = useLocation();
  // The path is `/<token>/<page>`.
  const page = findPage(path.split('/')[2] ?? 'overview');
  const [lastRead, reportRead] = useState<LastRead>();
  // A page in the menu stays as it is when its filters change, but another job is another page.
  const pageKey = page.menu ? page.name : JSON.stringify([page.name, query]);
  const main = useFocusAfterNavigation(pageKey);
  return (
    <>
      <Sidebar current={page.parent ?? page.name} onSkip={() => main.current?.focus()} />
      <Header lastRead={lastRead} />
      <main ref={main} tabIndex={-1}>
        {source.kind === 'dev' && source.loadError !== undefined && (
          <Banner tone="red">
            <b>
              Your code could not be loaded.
              {source.loadedAt !== undefined && ' The last good code keeps running.'}
            </b>
            <pre>{source.loadError}</pre>
          </Banner>
        )}
        <ReportReadContext.Provider value={reportRead}>
          <page.Content key={pageKey} />
        </ReportReadContext.Provider>
      </main>
    </>
  );
}

/** Starts each page at its top, for the eye and for the keyboard, as a browser does when it loads one. */
function useFocusAfterNavigation(pageKey: string) {
  const main = useRef<HTMLElement>(null);
  const lastKey = useRef(pageKey);
  useLayoutEffect(() => {
    if (lastKey.current === pageKey) return;
    lastKey.current = pageKey;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [pageKey]);
  return main;
}
