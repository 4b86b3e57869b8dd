import { Lock } from 'lucide-preact';

/** Stands where data would be that a deployment sends only after a click, because it may be personal. */
export function RevealButton({ label, onClick }: { label: string; onClick(): void }) {
  return (
    <div class="hidden-data">
      <span class="masked wide" />
      <button type="button" class="link" onClick={onClick}>
        <Lock />
        {label}
      </button>
    </div>
  );
}
