import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { useOverlays } from '../shell/overlays.tsx';

interface DialogProps {
  readonly title: string;
  onSubmit(): void;
  readonly children: ComponentChildren;
}

/** A modal form. Open it with `showDialog` of {@link useOverlays}. The browser handles Escape and the focus. */
export function Dialog({ title, onSubmit, children }: DialogProps) {
  const { showDialog } = useOverlays();
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    // Only `close` returns the focus to the button that opened the dialog.
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      aria-labelledby={titleId}
      onCancel={() => showDialog(undefined)}
      // A browser may skip `cancel`. Our own `close` above also ends up here, but after the element is gone.
      onClose={({ currentTarget }) => currentTarget.isConnected && showDialog(undefined)}
      // Holding Enter on a button must not also confirm the dialog that it opens.
      onKeyDown={(event) => event.repeat && event.key === 'Enter' && event.preventDefault()}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit();
        }}
      >
        <h2 id={titleId}>{title}</h2>
        {children}
      </form>
    </dialog>
  );
}
