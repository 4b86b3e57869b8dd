import { Lock } from 'lucide-preact';

interface RevealButtonProps {
  readonly label: string;
  onClick(): void;
}

/** Stands where data would be that a deployment sends only after a click, because it may be personal. */
export function RevealButton({ label, onClick }: RevealButtonProps) {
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
