/*
 * Holds what the web console shows on top of the current page: one dialog, and toasts with the results of actions.
 * Components open them through `useOverlays`.
 */

import { X } from 'lucide-preact';
import { type ComponentChildren, cloneElement, createContext, type VNode } from 'preact';
import { useContext, useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import type { Text } from '../../../operations/text.ts';
import type { Values } from '../actions/action.ts';
import { Banner } from '../components/banner.tsx';
import type { Tone } from '../components/looks.ts';
import { Sentence } from '../components/sentence.tsx';

interface Overlays {
  /** Opens a dialog. Pass `undefined` to close the open dialog. */
  showDialog(dialog: VNode | undefined): void;
  showToast(toast: Toast): void;
  /**
   * The values that the user last submitted in each queue's dialog for sending a message, which starts with them the
   * next time. Message bodies may contain personal data, so we keep them here instead of in the browser's storage.
   */
  readonly lastMessages: Map<string, Values>;
}

interface Toast {
  readonly tone: Tone;
  readonly text: Text;
  /** Whether the toast stays until the user closes it, even if a newer one appears. @default false */
  readonly isKept?: boolean;
}

const OverlaysContext = createContext(undefined as unknown as Overlays);

export const useOverlays = (): Overlays => useContext(OverlaysContext);

/**
 * Renders the pages, the dialog and the toast. The dialog is kept here instead of inside the button that opened it,
 * because a refresh of the page's data may remove that button, and the dialog must then stay open and unchanged.
 */
export function OverlaysProvider({ children }: { children: ComponentChildren }) {
  const [dialog, setDialog] = useState<VNode>();
  const [toasts, setToasts] = useState<readonly Toast[]>([]);
  const overlays = useMemo<Overlays>(
    () => ({
      // A new key makes sure that a dialog never inherits the state of the one that it replaces.
      showDialog: (next) => setDialog(next && cloneElement(next, { key: crypto.randomUUID() })),
      showToast: (toast) => setToasts((last) => [...last.filter(({ isKept }) => isKept), toast]),
      lastMessages: new Map(),
    }),
    [],
  );
  // Close the dialog when the address changes, for example because the user has clicked a link in the dialog.
  const { url } = useLocation();
  useLayoutEffect(() => setDialog(undefined), [url]);
  const close = (toast: Toast) => setToasts((last) => last.filter((other) => other !== toast));
  useEffect(() => {
    // A green toast reports a success, and disappears by itself. Any other toast stays until the user closes it.
    const success = toasts.find(({ tone, isKept }) => tone === 'green' && !isKept);
    if (success === undefined) return;
    const timer = setTimeout(() => close(success), 8_000);
    return () => clearTimeout(timer);
  }, [toasts]);
  return (
    <OverlaysContext.Provider value={overlays}>
      {children}
      {dialog}
      <section class="toast" aria-label="Result" aria-live="polite">
        {toasts.map((toast) => (
          <div key={toast}>
            <Banner tone={toast.tone}>
              <p>
                <Sentence text={toast.text} />
              </p>
            </Banner>
            <button type="button" class="link" aria-label="Close" onClick={() => close(toast)}>
              <X />
            </button>
          </div>
        ))}
      </section>
    </OverlaysContext.Provider>
  );
}
