import type { JobId } from '../core/ids.ts';
import { elapsed, formatIsoTime } from '../core/time.ts';
import { listNeededKeys, parseCandidateKey } from '../jobs/attempt/result-objects.ts';
import { createJobId, type JobRow } from '../jobs/job-row.ts';
import { getIncarnationPrefix } from '../jobs/row-format.ts';
import { formatAge, formatCount } from '../operations/format.ts';
import { readJobData } from '../operations/jobs/data.ts';
import { describeJob } from '../operations/jobs/details.ts';
import { type AttemptFailure, readAttemptFailures } from '../operations/jobs/history.ts';
import { isJobId, requireJob } from '../operations/jobs/rows.ts';
import type { ChildrenView, JobData, JobDetails, Span } from '../operations/jobs/views.ts';
import { listItems, type Section } from '../operations/section.ts';
import { formatText } from '../operations/text.ts';
import type { Bucket } from '../ports/bucket.ts';
import { type Arguments, defineCommand } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { alignColumns, formatTable, splitAndIndent } from './format.ts';

export const jobArguments: Arguments = {
  usage: 'ID | NAME KEY',
  help: "the job's id, or two arguments: its name and its key",
  min: 1,
  max: 2,
};

export const jobsShow = defineCommand({
  arguments: jobArguments,
  options: {
    data: {
      type: 'boolean',
      default: false,
      help: 'also show input, output, progress, reasons, and the data of steps and notifications, which may be personal',
    },
    ...deploymentOptions,
  },
  notes: `The generation rises with each attempt, and when an operator takes the job from its worker or retries it.
The version rises with every change of the job's state.
A failure is an attempt whose run function threw an error or ran too long.
A crash is an attempt whose worker never reported back, so that its lease expired.
An interruption is an attempt that stopped at its abort signal.
All three count from zero again after each saved step or wait.
A candidate is an object that an attempt uploaded. It is promoted if it became the job's result.`,
  async run(shell, options, args) {
    const id = parseJobArguments(args);
    const deployment = await connect(shell, options);
    const report = await readReport(deployment, id, options.data);
    const sentence = formatText(report.sentence);
    deployment.printResult({ ...report, sentence }, formatReport(report));
    return 'succeeded';
  },
});

export function parseJobArguments([idOrName = '', key]: readonly string[]): JobId {
  if (key !== undefined) return createJobId(idOrName, key);
  if (isJobId(idOrName)) return idOrName;
  throw usageError(
    `a job id is the job's name, a dash and 32 hex digits, got "${idOrName}". You can also pass the name and the key`,
  );
}

/** The console's page of a job, and what only this command shows. */
interface Report extends JobDetails {
  readonly failure: JobRow['failure'];
  readonly failures: readonly AttemptFailure[];
  readonly candidates: readonly Candidate[];
  readonly data: JobData | undefined;
}

/** An object that an attempt uploaded. */
type Candidate = { readonly candidate: string; readonly bytes: number; readonly state: string };

export async function readReport(
  { source, progress }: Pick<Deployment, 'source' | 'progress'>,
  id: JobId,
  hasData: boolean,
): Promise<Report> {
  const { store, bucket } = source.backend;
  const job = await requireJob(store, id);
  const onProgress = (count: number) =>
    progress.setDetail(() => `counted ${formatCount(count, 'child', 'children')}`);
  const [details, failures, candidates, data] = await Promise.all([
    describeJob(source, job, { countsAllChildren: true, onProgress }),
    readAttemptFailures(store, job),
    listCandidates(bucket, job),
    hasData ? readJobData(source, id) : undefined,
  ]);
  return { ...details, failure: job.failure, failures, candidates, data };
}

async function listCandidates(bucket: Bucket, job: JobRow): Promise<readonly Candidate[]> {
  const neededKeys = listNeededKeys(job);
  const needed = job.status === 'succeeded' ? 'promoted' : 'saved by a step';
  const candidates: Candidate[] = [];
  for await (const key of bucket.list(getIncarnationPrefix(job))) {
    if (parseCandidateKey(key) === undefined) continue;
    const bytes = (await bucket.head(key))?.size ?? 0;
    candidates.push({
      candidate: key,
      bytes,
      state: neededKeys.includes(key) ? needed : 'not promoted',
    });
  }
  return candidates;
}

export function formatReport(report: Report): readonly string[] {
  const { waterfall, changes, refusedWrites, data } = report;
  const spans = waterfall.flatMap((span) => [
    formatSpan(span, '', data),
    ...span.parts.map((part) => formatSpan(part, '  ', data)),
  ]);
  const history = [...changes, ...listItems(refusedWrites)].sort((a, b) => a.time - b.time);
  const sections = [
    formatFields(report),
    formatTable(spans),
    formatTable(report.children.map(formatChildren)),
    formatTable(
      history.map(({ time, title, detail }) => ({
        time: formatIsoTime(time),
        change: title,
        detail,
      })),
    ),
    formatFailures(report),
    formatTable(report.candidates),
    formatGaps({
      'refused writes': refusedWrites,
      'the input': data?.input,
      'the values of steps': data?.spans,
    }),
  ];
  return [
    formatText(report.sentence),
    ...sections.flatMap((lines) => (lines.length > 0 ? ['', ...lines] : [])),
  ];
}

function formatFields({ job, parent, facts, failure, data }: Report): readonly string[] {
  const fields = {
    job: job.id,
    key: job.group === undefined ? job.key : `${job.key}, group ${job.group.key}`,
    status: job.isErased ? `${job.status}, erased` : job.status,
    parent,
    ...Object.fromEntries(facts.map(({ name, value }) => [name.toLowerCase(), formatText(value)])),
    failure: failure && `${failure.code}: ${failure.message}`,
    ...(data && formatData(data)),
  };
  return alignColumns(Object.entries(fields).filter(([, text]) => text !== undefined));
}

function formatData({ input, output, progress, reasons, notifications }: JobData) {
  return {
    input: input?.kind === 'read' ? JSON.stringify(input.value) : undefined,
    output: JSON.stringify(output),
    progress: JSON.stringify(progress),
    ...Object.fromEntries(
      Object.entries(reasons).map(([action, reason]) => [`${action} reason`, reason]),
    ),
    ...Object.fromEntries(
      notifications.map(({ id, data }) => [`notification ${id}`, JSON.stringify(data)]),
    ),
  };
}

function formatSpan(
  { id, name, note, state, start, end, facts }: Span,
  indent: string,
  data: JobData | undefined,
) {
  const details = facts
    .filter((fact) => fact.name !== 'Started' && fact.name !== 'Idempotency key')
    .map((fact) => `${fact.name.toLowerCase()} ${formatText(fact.value)}`);
  const saved = data?.spans.kind === 'read' ? data.spans.value[id] : undefined;
  return {
    start: formatIsoTime(start),
    took: end === undefined ? '' : formatAge(elapsed(start, end)),
    name: indent + name,
    state,
    details: [note, ...details].filter(Boolean).join(', '),
    ...(data && { data: saved?.objectKey ?? JSON.stringify(saved?.value) }),
  };
}

function formatChildren({ name, count, progress }: ChildrenView) {
  if (progress?.kind !== 'read')
    return {
      step: name,
      children: count,
      succeeded: progress?.kind === 'failed' ? `not read: ${progress.reason}` : '',
      failed: '',
      open: '',
      'for example': '',
    };
  const { succeeded, failed, open, examples } = progress.value;
  // The failed children come first, and the open ones last.
  const ends = new Set(
    [examples[0], examples.at(-1)].flatMap((child) =>
      child ? `${child.id} (${child.status})` : [],
    ),
  );
  return {
    step: name,
    children: count,
    succeeded,
    failed,
    open,
    'for example': [...ends].join(', '),
  };
}

function formatFailures({ failures }: Report): readonly string[] {
  return failures.flatMap(({ generation, failure: { code, message }, stack }) => {
    const text = `attempt ${generation} failed with ${code}: ${message}`;
    return splitAndIndent(stack ? `${text}\n${stack}` : text);
  });
}

function formatGaps(
  sections: Readonly<Record<string, Section<unknown> | undefined>>,
): readonly string[] {
  return Object.entries(sections).flatMap(([name, section]) => {
    if (section?.kind === 'failed') return `could not read ${name}: ${section.reason}`;
    return section?.kind === 'cut-off' ? `there are more ${name}` : [];
  });
}
