import type { Backend, JobView } from 'lanekeeper';

export type ExportView = JobView<{ readonly rows: number }>;

type Row = Readonly<Record<string, unknown>>;

interface GroupTotal {
  readonly groupId: string;
  readonly exports: number;
  readonly rows: number;
}

export interface CatalogueCheck {
  /** The number of successful exports in the catalogue. */
  readonly exports: number;
  readonly totals: readonly GroupTotal[];
  /** One line for each row that is missing or unexpected. */
  readonly differences: readonly string[];
}

/** Compares the catalogue, which was built from events, with the jobs themselves. */
export async function checkCatalogue(
  store: Pick<Backend['store'], 'scan'>,
  jobs: readonly ExportView[],
): Promise<CatalogueCheck> {
  const rows: Row[] = [];
  for await (const row of store.scan('catalogue')) rows.push(row);
  const outcomes = rows.filter((row) => row['sk'] === 'outcome' && row['_removed'] === undefined);
  const totals = rows.filter((row) => row['sk'] === 'total').map(parseTotal);
  const actual = [...outcomes.map(formatOutcome), ...totals.map(formatTotal)];
  const expected = [...jobs.flatMap(formatExpectedOutcome), ...sumByGroup(jobs).map(formatTotal)];
  return {
    exports: outcomes.filter((row) => row['rows'] !== undefined).length,
    totals: totals.sort((a, b) => a.groupId.localeCompare(b.groupId)),
    differences: [
      ...expected.filter((line) => !actual.includes(line)).map((line) => `missing ${line}`),
      ...actual.filter((line) => !expected.includes(line)).map((line) => `unexpected ${line}`),
    ].sort(),
  };
}

function parseTotal({ pk, exports, rows }: Row): GroupTotal {
  return {
    groupId: String(pk).replace('group#', ''),
    exports: Number(exports),
    rows: Number(rows),
  };
}

function formatOutcome({ pk, exportKey, groupId, rows, file, code }: Row): string {
  return `${pk} ${exportKey} of ${groupId}: ${code ?? `${rows} rows in ${file}`}`;
}

function formatTotal({ groupId, exports, rows }: GroupTotal): string {
  return `group ${groupId}: ${exports} exports, ${rows} rows`;
}

function formatExpectedOutcome(job: ExportView): readonly string[] {
  const name = `export#${job.id} ${job.key} of ${job.groupId}`;
  if (job.status === 'succeeded') return [`${name}: ${job.output.rows} rows in ${job.file?.key}`];
  return job.status === 'failed' ? [`${name}: ${job.failure.code}`] : [];
}

function sumByGroup(jobs: readonly ExportView[]): readonly GroupTotal[] {
  const successes = jobs.filter((job) => job.status === 'succeeded');
  return [...new Set(successes.map(({ groupId }) => groupId))].map((groupId) => {
    const group = successes.filter((job) => job.groupId === groupId);
    const rows = group.reduce((sum, { output }) => sum + output.rows, 0);
    return { groupId, exports: group.length, rows };
  });
}
