import { Check, Dot, type LucideIcon, TriangleAlert, X } from 'lucide-preact';
import { toAddress } from '../address.ts';
import { Time } from '../components/time.tsx';
import type { PlaygroundState } from './use-playground.ts';

const icons: Readonly<Record<PlaygroundState['activity'][number]['tone'], LucideIcon>> = {
  grey: Dot,
  green: Check,
  amber: TriangleAlert,
  red: X,
};

export function Activity({ activity }: Pick<PlaygroundState, 'activity'>) {
  if (activity.length === 0) return <p class="note">Nothing has happened yet.</p>;
  return (
    <ol class="activity">
      {activity.map(({ number, time, tone, text, jobId: id }) => {
        const Icon = icons[tone];
        return (
          <li key={number}>
            <small>
              <Time time={time} />
            </small>
            <Icon class={tone} />
            {id === undefined ? (
              <span>{text}</span>
            ) : (
              <a href={toAddress({ kind: 'job', id })}>{text}</a>
            )}
          </li>
        );
      })}
    </ol>
  );
}
