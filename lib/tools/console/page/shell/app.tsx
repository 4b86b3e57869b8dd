/*
 * The root component of the web console. It asks the server about the *source*, which is the deployment or the
 * `lanekeeper dev` that the console shows. It then renders the sidebar, the header and the page that the URL names.
 */

import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { SourceDescription } from '../../source.ts';
import { toApiUrl } from '../api.ts';
import { Banner, ErrorBanner } from '../components/banner.tsx';
import { NowContext } from '../components/time.tsx';
import { findPage } from '../pages.tsx';
import { UpdatesContext, useUpdatesState } from '../updates.ts';
import { useAnswer } from '../use-read.ts';
import { Header } from './header.tsx';
import { OverlaysProvider } from './overlays.tsx';
import { Sidebar } from './sidebar.tsx';
import { SourceContext, useSource } from './source.ts';

/** `UpdatesContext` tells all components whether to keep polling the server. */
export function App() {
  return (
    <UpdatesContext.Provider value={useUpdatesState()}>
      <Connection />
    </UpdatesContext.Provider>
  );
}

function Connection() {
  const { answer, error } = useAnswer<SourceDescription>(toApiUrl('source'));
  if (answer === undefined)
    return (
      <main class="alone">
        <ErrorBanner error={error} />
        {!error && <p class="loading">Reading…</p>}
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
  // The path is `/<token>/<page>`, where the token is the secret that grants access to the console.
  const page = findPage(path.split('/')[2] ?? 'overview');
  // When `pageKey` changes, Preact mounts the page again, which resets its state. For a page in the menu, such as the
  // list of jobs, the query only holds filters, so we leave it out of the key. For the other pages, the query says what
  // to show, such as which job, so a new query must reset the page. A parameter with a dot belongs to one of its lists.
  const subject = Object.entries(query).filter(([name]) => !name.includes('.'));
  const pageKey = page.menu ? page.name : JSON.stringify([page.name, subject]);
  const main = useFocusAfterNavigation(pageKey);
  useEffect(() => keepFocus(main.current), [main]);
  return (
    <>
      <Sidebar current={page.parent ?? page.name} onSkip={() => main.current?.focus()} />
      <Header />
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
        <page.Content key={pageKey} />
      </main>
    </>
  );
}

/** Returns a ref for `<main>`. When the page changes, we scroll to the top and give `<main>` the keyboard focus. */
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

/**
 * Gives `<main>` the keyboard focus when the focused element disappears. That happens to a button after its action, so
 * the dialog that the button has opened can't return the focus to it either.
 */
function keepFocus(main: HTMLElement | null): () => void {
  let focused: Element | undefined;
  const remember = ({ target }: Event) => {
    focused = target as Element;
  };
  const observer = new MutationObserver(() => {
    if (focused?.isConnected === false && document.activeElement === document.body)
      main?.focus({ preventScroll: true });
  });
  addEventListener('focusin', remember);
  observer.observe(document.body, { childList: true, subtree: true });
  return () => {
    removeEventListener('focusin', remember);
    observer.disconnect();
  };
}
