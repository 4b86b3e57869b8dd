import { isDeepStrictEqual } from 'node:util';
import type { Candidate, JobAnswer } from '../../../../lib/batch/answers.ts';
import type { Attempt } from '../../../../lib/index.ts';

export interface FileInput {
  readonly hasSeveralFiles?: boolean | undefined;
}

export interface TaskData {
  readonly generation: number;
  /** Of the files that the job's code chose, by their names. The checks compare this with what readers get. */
  readonly checksums?: Readonly<Record<string, string>>;
}

type Task = Attempt<FileInput>;

type Files = Readonly<Record<string, { readonly checksum: string }>>;

/** Promotes a file, alone or with one of this attempt. */
export async function completeWithFile(job: Task, file: Candidate): Promise<JobAnswer<TaskData>> {
  const { generation } = job;
  if (!job.input.hasSeveralFiles) return job.complete({ file, output: { generation } });
  const files = { thumbnail: await writeText(job, 'thumbnail'), page: file };
  return job.complete({ files, output: { generation, checksums: listChecksums(files) } });
}

/** Promotes two of the three files that an earlier attempt has saved in a step, and one of its own. */
export async function runAlbum(job: Task, failures: number): Promise<JobAnswer<TaskData>> {
  const { generation } = job;
  const { front, back } = await job.step('photos', async () => ({
    front: await writeText(job, 'front'),
    blurred: await writeText(job, 'blurred'),
    back: await writeText(job, 'back'),
  }));
  const files = { front, index: await writeText(job, 'index'), back };
  if (generation <= failures) throw new Error('the first attempts throw');
  const output = { generation, checksums: listChecksums(files) };
  return job.promote(files, () => job.complete({ output }));
}

/** No two files of a job have the same text, so a checksum tells which attempt wrote which. */
function writeText(job: Task, name: string): Promise<Candidate> {
  const text = `${name} of generation ${job.generation}`;
  return job.writeFile(`${name}.txt`, text, { contentType: 'text/plain' });
}

/** A view or an event must have exactly the files that the winning attempt chose. Describes a violation. */
export function checkChosenFiles(
  reader: string,
  files: Files,
  { checksums = {} }: TaskData,
): readonly string[] {
  const actual = listChecksums(files);
  if (isDeepStrictEqual(actual, checksums)) return [];
  return [
    `${reader} has the files ${JSON.stringify(actual)}, but its code chose ${JSON.stringify(checksums)}`,
  ];
}

function listChecksums(files: Files): Record<string, string> {
  return Object.fromEntries(Object.entries(files).map(([name, { checksum }]) => [name, checksum]));
}
