import { Calendar, Inbox, Send } from 'lucide-preact';
import type { Alert } from '../../../operations/findings.ts';
import { toAddress } from '../address.ts';
import { Finding } from '../components/finding.tsx';
import { looks } from '../components/looks.ts';

const icons = {
  group: looks.turn.Icon,
  failed: looks.failed.Icon,
  overdue: looks.time.Icon,
  queue: Inbox,
  events: Send,
  schedule: Calendar,
  unreadable: looks.unreadable.Icon,
} as const;

const tones = { error: 'red', warning: 'amber', unknown: 'grey' } as const;

export function Alerts({ alerts }: { alerts: readonly Alert[] }) {
  // If an alert's key changes, Preact replaces its button, which loses the focus. A title has counts and ages that change
  // with each read, so the key is the alert's kind and its link, with a number if several have the same.
  const subjects = alerts.map(({ kind, link }) => `${kind} ${link ? toAddress(link.to) : ''}`);
  return (
    <ul class="card findings">
      {alerts.map(({ kind, severity, title, detail, link }, index) => (
        <Finding
          key={`${subjects[index]} ${index - subjects.indexOf(subjects[index] ?? '')}`}
          look={{ Icon: icons[kind], tone: tones[severity] }}
          title={title}
          detail={detail}
          buttons={
            link && (
              <a class="button" href={toAddress(link.to)}>
                {link.label}
              </a>
            )
          }
        />
      ))}
    </ul>
  );
}
