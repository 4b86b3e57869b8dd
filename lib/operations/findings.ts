import { type LinkTarget, say, type Text } from './text.ts';

/** What a part of the overview has found: the things that need attention, and the checks that passed. */
export interface Findings {
  readonly alerts: readonly Alert[];
  readonly checks: readonly PassedCheck[];
}

export interface Alert {
  /** What it is about. `unreadable` means that something could not be read. */
  readonly kind: 'group' | 'failed' | 'overdue' | 'queue' | 'events' | 'schedule' | 'unreadable';
  /** After an `error`, work doesn't move until somebody acts. */
  readonly severity: 'error' | 'warning' | 'unknown';
  readonly title: Text;
  readonly detail: Text;
  readonly link?: { readonly label: string; readonly to: LinkTarget } | undefined;
}

/** For example "Waits" and "none is overdue". */
interface PassedCheck {
  readonly name: string;
  readonly detail: string;
}

/** @param subject - for example `the dead letters of mails` */
export function reportUnreadable(subject: string, reason: string): Alert {
  const title = say`Could not read ${subject}`;
  return { kind: 'unreadable', severity: 'unknown', title, detail: say`${reason}` };
}
