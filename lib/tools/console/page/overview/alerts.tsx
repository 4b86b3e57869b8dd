import { BellRing, Calendar, Inbox, Send } from 'lucide-preact';
import type { Alert } from '../../../operations/alert.ts';
import { toAddress } from '../address.ts';
import { Finding } from '../components/finding.tsx';
import { type Look, looks, type Tone } from '../components/looks.ts';
import { OfferButtons } from '../job/job-buttons.tsx';
import { MessageButtons } from '../queues/failing-messages.tsx';

/** Red means that work doesn't continue until somebody acts. */
const alertLooks: Readonly<Record<Alert['kind'], Look>> = {
  failed: looks.failed,
  'child-failed': looks.failed,
  retrying: looks.retry,
  removed: { ...looks.group, tone: 'red' },
  blocked: { ...looks.group, tone: 'red' },
  'dead-letters': { Icon: Inbox, tone: 'amber' },
  waiting: { ...looks.time, tone: 'red' },
  schedule: { Icon: Calendar, tone: 'red' },
  events: looks.event,
  relay: { Icon: Send, tone: 'amber' },
  timer: { ...looks.time, tone: 'red' },
  alarm: { Icon: BellRing, tone: 'red' },
  unreadable: looks.unreadable,
};

/** `tone` replaces the colour that each alert has by its kind. */
export function Alerts({ alerts, tone }: { alerts: readonly Alert[]; tone?: Tone }) {
  // If an alert's key changes, Preact replaces its button, which loses the focus. A title has counts and ages that
  // change with each read, so the key is the alert's kind and its link, with a number if several have the same.
  const subjects = alerts.map(({ kind, link }) => `${kind} ${link ? toAddress(link.to) : ''}`);
  return (
    <ul class="card findings">
      {alerts.map((alert, index) => (
        <Finding
          key={`${subjects[index]} ${index - subjects.indexOf(subjects[index] ?? '')}`}
          look={{ ...alertLooks[alert.kind], ...(tone && { tone }) }}
          title={alert.title}
          detail={alert.detail}
          buttons={(alert.link ?? alert.command) && <AlertButtons alert={alert} />}
        />
      ))}
    </ul>
  );
}

function AlertButtons({ alert: { link, command, offers = [], message } }: { alert: Alert }) {
  if (link === undefined) return <code>{command}</code>;
  return (
    <>
      <OfferButtons offers={offers} />
      {message && <MessageButtons message={message} />}
      <a class="button" href={toAddress(link.to)}>
        {link.label}
      </a>
    </>
  );
}
