import type { Context } from 'hono';
import { stream } from 'hono/streaming';
import type { Bucket } from '../../core/ports/bucket.ts';

/**
 * Answers with a file that the browser can only save, whatever its type. If the browser showed it, a script in it would
 * run in the console's origin, and could read the token in its address.
 */
export async function downloadFile(c: Context, bucket: Bucket, key: string): Promise<Response> {
  const info = await bucket.head(key);
  if (info === undefined) return c.text(`there is no file ${key}`, 404);
  c.header('content-type', 'application/octet-stream');
  c.header(
    'content-disposition',
    info.contentDisposition?.replace(/^inline/, 'attachment') ?? 'attachment',
  );
  c.header('content-length', String(info.size));
  return stream(c, async (body) => {
    for await (const chunk of bucket.open(key)) await body.write(chunk);
  });
}
