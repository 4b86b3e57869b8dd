import type { Backend } from '../../core/ports/backend.ts';
import { checkExpiresIn, type ObjectInfo, openExisting } from '../../core/ports/bucket.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { type Duration, minutes } from '../../core/time.ts';
import type { ResultFile } from '../definition/job-view.ts';

/**
 * This is a class so that log lines and comparisons in tests show only its data, and not its methods or the backend.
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

  async url(settings: { readonly expiresIn?: Duration } = {}): Promise<string> {
    checkRequestFields('file.url', settings, { expiresIn: true });
    const { expiresIn = minutes(15) } = settings;
    checkExpiresIn(expiresIn);
    return this.#backend.bucket.url(this.key, expiresIn);
  }

  open(): AsyncIterable<Uint8Array> {
    return openExisting(this.#backend.bucket, this.key);
  }
}
