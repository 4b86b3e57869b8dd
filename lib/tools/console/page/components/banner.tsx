import { Check, TriangleAlert } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { Tone } from './looks.ts';

/** A message that screen readers announce when it appears. */
export function Banner({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return (
    <div class={`banner ${tone}`} role={tone === 'red' ? 'alert' : 'status'}>
      {tone === 'green' ? <Check /> : <TriangleAlert />}
      <div>{children}</div>
    </div>
  );
}

export function ErrorBanner({ error }: { error: Error | undefined }) {
  return error ? <Banner tone="red">{error.message}</Banner> : null;
}
