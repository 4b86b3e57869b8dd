import { createHmac, randomBytes } from 'node:crypto';
import { systemClock } from '../../../core/invocation/system-clock.ts';
import { checkExpiresIn } from '../../../core/ports/bucket.ts';
import { addDuration, type Duration } from '../../../core/time.ts';
import { MemoryBucket } from '../../../local/memory-bucket.ts';
import { isEqualInConstantTime } from '../../constant-time.ts';

/**
 * The in-memory bucket of `lanekeeper dev`, the local development server, which also serves the bucket's download URLs.
 *
 * The server's other routes require a secret token in the URL. A download URL must not give that token away, so it has
 * an expiry time and a signature for one file instead, like a presigned S3 URL.
 */
export class DownloadBucket extends MemoryBucket {
  readonly #secret = randomBytes(32);
  readonly #getServerUrl: () => string;

  constructor(getServerUrl: () => string) {
    super('results', systemClock);
    this.#getServerUrl = getServerUrl;
  }

  override async url(key: string, expiresIn: Duration): Promise<string> {
    checkExpiresIn(expiresIn);
    const expires = String(addDuration(systemClock.now(), expiresIn));
    const path = key.split('/').map(encodeURIComponent).join('/');
    const query = new URLSearchParams({ expires, signature: this.#sign(key, expires) });
    return new URL(`/files/${path}?${query}`, this.#getServerUrl()).href;
  }

  /** Answers a GET request for a URL that `url()` has returned. The second argument is the URL's query. */
  async download(key: string, { expires = '', signature = '' }): Promise<Response> {
    const refuse = (status: number, reason: string) => new Response(reason, { status });
    if (!isEqualInConstantTime(signature, this.#sign(key, expires)))
      return refuse(
        403,
        'this link is invalid, perhaps because lanekeeper dev has restarted. Create a new link with file.url()',
      );
    if (Number(expires) <= systemClock.now())
      return refuse(403, 'this link has expired. Create a new link with file.url()');
    const info = await this.head(key);
    if (info === undefined) return refuse(404, 'this file has been deleted');
    return new Response(this.open(key), {
      headers: {
        'content-type': info.contentType,
        'content-disposition': info.contentDisposition ?? 'inline',
        // The file is served from the same origin as the web console, so we keep any script in the file from running.
        'content-security-policy': 'sandbox',
        'x-content-type-options': 'nosniff',
      },
    });
  }

  #sign(key: string, expires: string): string {
    const text = JSON.stringify([key, expires]);
    return createHmac('sha256', this.#secret).update(text).digest('base64url');
  }
}
