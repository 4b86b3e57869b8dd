import { Lock } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { JobData } from '../../../operations/jobs/views.ts';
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
  if (reveal)
    return (
      <div class="hidden-data">
        <span class="masked wide" />
        <button type="button" class="link" onClick={reveal}>
          <Lock />
          {label}
        </button>
      </div>
    );
  if (answer) return <>{children(answer.data)}</>;
  return error ? <Unreadable subject="the job's data" reason={error.message} /> : null;
}
