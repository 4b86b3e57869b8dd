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
    <dialog ref={element} aria-labelledby={titleId} onCancel={() => showDialog(undefined)}>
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
