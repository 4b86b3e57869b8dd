import { Lock } from 'lucide-preact';

import type { ComponentChildren } from 'preact';

interface RevealButtonProps {
  readonly label: string;
  onClick(): void;
  /** What is known without the click. */
  readonly children?: ComponentChildren;
}

/** Stands where data would be that a deployment sends only after a click, because it may be personal. */
export function RevealButton({ label, onClick, children }: RevealButtonProps) {
  return (
    <div class="hidden-data">
      {children}
      <span class="masked wide" />
      <button type="button" class="link" onClick={onClick}>
        <Lock />
        {label}
      </button>
    </div>
  );
}
