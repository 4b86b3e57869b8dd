import type { ComponentChildren } from 'preact';
import type { JobData } from '../../../operations/jobs/views.ts';
import { RevealButton } from '../components/reveal-button.tsx';
import { Unreadable } from '../components/section.tsx';
import type { Poll } from '../use-poll.ts';

/** The data of a job that may be personal. One click reveals all of it. */
export interface DataAccess extends Poll<JobData> {
  /** Missing once the data has been asked for. */
  readonly reveal: (() => void) | undefined;
}

interface RevealedProps {
  readonly access: DataAccess;
  readonly label: string;
  readonly children: (data: JobData) => ComponentChildren;
}

export function Revealed({ access: { answer, error, reveal }, label, children }: RevealedProps) {
  if (reveal) return <RevealButton label={label} onClick={reveal} />;
  if (answer) return <>{children(answer.data)}</>;
  return error ? <Unreadable subject="the job's data" reason={error.message} /> : null;
}
