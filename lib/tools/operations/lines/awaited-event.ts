// A job passes its group's turn on only once its event is published. This says so, and names the ways out.

import type { JobRow } from '../../../jobs/row/job-row.ts';
import { formatCommand } from '../action.ts';
import { findAwaitedEvent } from '../events.ts';
import type { JobSource } from '../source.ts';
import { code, say, type Text } from '../text.ts';

export function describeAwaitedEvent(source: JobSource, job: JobRow): Text | undefined {
  const event = findAwaitedEvent(job);
  if (event === undefined) return undefined;
  const retry = code(formatCommand(source, 'outbox retry'));
  const drop = code(formatCommand(source, 'outbox drop', [job.name, job.key]));
  return say`The group waits until the event ${code(event.type)} is published. The last error was ${code(String(job.publishError))}. If you do nothing, the timer keeps trying. Fix the topic and run ${retry}, or give the event up with ${drop}.`;
}
