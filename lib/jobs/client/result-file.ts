import type { Backend } from '../../core/ports/backend.ts';
import { checkExpiresIn, type ObjectInfo, openExisting } from '../../core/ports/bucket.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { type Duration, minutes } from '../../core/time.ts';

/** The file with which a job has succeeded. */
export interface ResultFile extends ObjectInfo {
  /**
   * Returns a link that is valid for `expiresIn`, by default 15 minutes, but no longer than the credentials that signed
   * it. Those of a role, as in Lambda, last a few hours at most.
   *
   * @throws Failure `expires-in-invalid` unless `expiresIn` is from a second to 7 days
   */
  url(settings?: { readonly expiresIn?: Duration }): Promise<string>;
  /** Streams the file's bytes. @throws Failure `object-missing`, for which a handler waits as for `unavailable` */
  open(): AsyncIterable<Uint8Array>;
}

/** This is a class so that log lines and comparisons in tests show only its data, and not its methods or the backend. */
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
