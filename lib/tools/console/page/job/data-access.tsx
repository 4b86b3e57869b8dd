import { Lock } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import type { JobData } from '../../../operations/jobs/views.ts';
import { Unreadable } from '../components/read-result.tsx';
import type { Poll } from '../use-read.ts';

/** The data of a job or a message that may be personal. One click reveals all of it. */
export interface DataAccess<Data = JobData> extends Poll<Data> {
  /** Missing once the data has been asked for. */
  readonly reveal: (() => void) | undefined;
}

interface RevealedProps<Data> {
  readonly access: DataAccess<Data>;
  readonly label: string;
  readonly children: (data: Data) => ComponentChildren;
}

export function Revealed<Data>({ access, label, children }: RevealedProps<Data>) {
  const { answer, error, reveal } = access;
  if (reveal)
    return (
      <div class="hidden-data">
        <span class="masked" />
        <button type="button" class="link" onClick={reveal}>
          <Lock />
          {label}
        </button>
      </div>
    );
  if (answer) return <>{children(answer.data)}</>;
  return error ? <Unreadable subject="the data" reason={error.message} /> : null;
}
