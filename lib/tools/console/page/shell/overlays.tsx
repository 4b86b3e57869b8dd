import { X } from 'lucide-preact';
import { type ComponentChildren, createContext, type VNode } from 'preact';
import { useContext, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { Values } from '../actions/action.ts';
import { Banner } from '../components/banner.tsx';
import type { Tone } from '../components/looks.ts';

interface Overlays {
  /** Without a dialog, it closes the open one. */
  showDialog(dialog: VNode | undefined): void;
  showToast(toast: Toast): void;
  /** What a dialog last sent to each queue. Bodies may be personal, so they are not put into the browser's storage. */
  readonly lastMessages: Map<string, Values>;
}

interface Toast {
  readonly tone: Tone;
  readonly content: ComponentChildren;
}

const OverlaysContext = createContext(undefined as unknown as Overlays);

export const useOverlays = (): Overlays => useContext(OverlaysContext);

/** Dialogs live here, above the pages, so one stays as it was opened even if a read removes its button. */
export function OverlaysProvider({ children }: { children: ComponentChildren }) {
  const [dialog, showDialog] = useState<VNode>();
  const [toast, showToast] = useState<Toast>();
  const overlays = useMemo(() => ({ showDialog, showToast, lastMessages: new Map() }), []);
  // A link in a dialog leads away from it.
  const { url } = useLocation();
  useLayoutEffect(() => showDialog(undefined), [url]);
  useEffect(() => {
    // Bad news stays until the user closes it.
    if (toast?.tone !== 'green') return;
    const timer = setTimeout(() => showToast(undefined), 8_000);
    return () => clearTimeout(timer);
  }, [toast]);
  return (
    <OverlaysContext.Provider value={overlays}>
      {children}
      {dialog}
      <section class="toast" aria-label="Result" aria-live="polite">
        {toast && (
          <>
            <Banner tone={toast.tone}>
              <p>{toast.content}</p>
            </Banner>
            <button
              type="button"
              class="link"
              aria-label="Close"
              onClick={() => showToast(undefined)}
            >
              <X />
            </button>
          </>
        )}
      </section>
    </OverlaysContext.Provider>
  );
}
