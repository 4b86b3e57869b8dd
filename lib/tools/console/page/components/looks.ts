import {
  Bell,
  ChartNoAxesGantt,
  Check,
  ChevronsRight,
  Clock,
  Columns3,
  CornerDownRight,
  Gauge,
  type LucideIcon,
  Play,
  RotateCw,
  Send,
  Square,
  TriangleAlert,
  X,
} from 'lucide-preact';
import type { JobSummary } from '../../../operations/jobs/views.ts';

/** The name of a class in base.css. */
export type Tone = 'red' | 'amber' | 'green' | 'blue' | 'grey';

export interface Look {
  readonly Icon: LucideIcon;
  readonly tone: Tone;
}

/** A status or a reason to wait has the same icon and colour on every page. */
export const looks = {
  queued: { Icon: Clock, tone: 'grey' },
  running: { Icon: Play, tone: 'blue' },
  waiting: { Icon: Clock, tone: 'grey' },
  succeeded: { Icon: Check, tone: 'green' },
  failed: { Icon: X, tone: 'red' },
  cancelled: { Icon: Square, tone: 'grey' },
  superseded: { Icon: ChevronsRight, tone: 'grey' },
  time: { Icon: Clock, tone: 'grey' },
  notification: { Icon: Bell, tone: 'grey' },
  children: { Icon: CornerDownRight, tone: 'grey' },
  retry: { Icon: RotateCw, tone: 'amber' },
  group: { Icon: ChartNoAxesGantt, tone: 'grey' },
  limit: { Icon: Columns3, tone: 'grey' },
  rate: { Icon: Gauge, tone: 'grey' },
  event: { Icon: Send, tone: 'amber' },
  unreadable: { Icon: TriangleAlert, tone: 'grey' },
} as const satisfies Record<string, Look>;

export function getJobLook({ status, reason }: JobSummary): Look {
  return looks[status === 'waiting' ? (reason ?? status) : status];
}
