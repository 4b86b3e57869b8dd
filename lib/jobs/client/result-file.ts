import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { checkExpiresIn, type ObjectInfo, openExisting } from '../../core/ports/bucket.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { type Duration, minutes } from '../../core/time.ts';
import { isFileOf } from '../candidates.ts';
import type { ResultFile } from '../definition/job-view.ts';

/**
 * A result file in S3, as the user gets it in `job.file` from `jobs.get`. It is a class so that log lines and
 * comparisons in tests show only the file's data, and not its methods or the backend.
 */
export class StoredFile implements ResultFile {
  readonly key: string;
  readonly size: number;
  readonly checksum: string;
  readonly contentType: string;
  readonly #backend: Pick<Backend, 'bucket'>;

  constructor(backend: Pick<Backend, 'bucket'>, object: ObjectInfo) {
    this.key = object.key;
    this.size = object.size;
    this.checksum = object.checksum;
    this.contentType = object.contentType;
    this.#backend = backend;
  }

  url(settings?: { readonly expiresIn?: Duration }): Promise<string> {
    return signUrl(this.#backend, this.key, settings);
  }

  open(): AsyncIterable<Uint8Array> {
    // The job's row names this file, so it should exist. If S3 doesn't find it, `openExisting` throws an error that
    // lanekeeper retries, because S3 can miss new objects for 15 minutes after versioning is enabled on a bucket.
    return openExisting(this.#backend.bucket, this.key);
  }
}

/**
 * Implements `jobs.getFile`, which returns a file by its S3 key without reading the job's row. The file may therefore
 * have been deleted long ago, so here `open` throws an error that is not retried if the file is missing.
 */
export function getFile(backend: Backend, jobName: string, key: unknown) {
  if (typeof key !== 'string' || !isFileOf(jobName, key))
    throw fatal(
      'file-key-invalid',
      `jobs.getFile needs the S3 key of a file that job "${jobName}" has written, got ${typeof key === 'string' ? JSON.stringify(key.slice(0, 300)) : typeof key}. Pass the key that job.promote gave to its callback, or event.file.key in a consumer`,
    );
  return { url: signUrl.bind(undefined, backend, key), open: () => backend.bucket.open(key) };
}

async function signUrl(
  backend: Pick<Backend, 'bucket'>,
  key: string,
  settings: { readonly expiresIn?: Duration } = {},
): Promise<string> {
  checkRequestFields('file.url', settings, { expiresIn: true });
  const { expiresIn = minutes(15) } = settings;
  checkExpiresIn(expiresIn);
  return backend.bucket.url(key, expiresIn);
}
