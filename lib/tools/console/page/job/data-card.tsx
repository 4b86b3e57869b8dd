import { formatCount } from '../../../operations/format.ts';
import type { JobData, JobSummary } from '../../../operations/jobs/views.ts';
import { toApiUrl } from '../api.ts';
import { Card, Heading } from '../components/card.tsx';
import { CopyButton } from '../components/copy-button.tsx';
import { FailureMessage } from '../components/failure-message.tsx';
import { Json } from '../components/json.tsx';
import { Unreadable } from '../components/read-result.tsx';
import { useSource } from '../shell/source.ts';
import { type DataAccess, Revealed } from './data-access.tsx';

/** The input and the output of a job, and whatever else it was given or has recorded. */
export function DataCard({ job, access }: { job: JobSummary; access: DataAccess }) {
  const input = access.answer?.data.input;
  const copy = input && input.kind !== 'failed' && (
    <CopyButton text={JSON.stringify(input.value, undefined, 2)} />
  );
  const result = job.status === 'failed' ? 'failure' : 'output';
  return (
    <Card title={access.answer ? 'Input' : `Input and ${result}`} end={copy}>
      <Revealed access={access} label={`Show input and ${result}`}>
        {(data) => (
          <>
            <Input job={job} input={data.input} />
            <Output job={job} data={data} />
            <Value title="Progress" value={data.progress} />
            {data.notifications.map(({ id, name, data }) => (
              <Value key={id} title="Notification" note={name} value={data} />
            ))}
            {Object.entries(data.reasons).map(([action, reason]) => (
              <Value key={action} title={`Reason to ${action}`} value={reason} />
            ))}
          </>
        )}
      </Revealed>
    </Card>
  );
}

function Input({ job, input }: { job: JobSummary; input: JobData['input'] }) {
  if (job.supersededBy) return <p class="note">A superseded job doesn't keep its input.</p>;
  if (input === undefined) return <p class="note">It was erased.</p>;
  if (input.kind === 'failed') return <Unreadable subject="the input" reason={input.reason} />;
  return <Json value={input.value} />;
}

function Output({ job, data: { output, files, failure } }: { job: JobSummary; data: JobData }) {
  if (job.status === 'failed' && failure)
    return (
      <>
        <Heading title="Failure" />
        <FailureMessage failure={failure} />
      </>
    );
  const isOpen = ['queued', 'running', 'waiting'].includes(job.status);
  return (
    <>
      {output === undefined && files.length === 0 && (
        <Heading title="Output" note={isOpen ? 'none yet' : 'none'} />
      )}
      <Value title="Output" value={output} />
      {files.map((file) => (
        <ResultFile key={file.name} file={file} />
      ))}
    </>
  );
}

function ResultFile({ file }: { file: JobData['files'][number] }) {
  const { key, contentType, size, fileName } = file;
  const download = useSource().kind === 'dev' && (
    <a class="button link" href={toApiUrl('dev/file', { key })} download={fileName}>
      Download
    </a>
  );
  return (
    <>
      <Heading
        title={file.name === undefined ? 'File' : `File ${file.name}`}
        note={`${contentType}, ${formatCount(size, 'byte')}`}
        end={
          <>
            {download}
            <CopyButton text={key} label="Copy its key" />
          </>
        }
      />
      <pre>{fileName}</pre>
    </>
  );
}

function Value({ title, note, value }: { title: string; note?: string; value: unknown }) {
  if (value === undefined) return null;
  return (
    <>
      <Heading title={title} note={note} />
      <Json value={value} />
    </>
  );
}
