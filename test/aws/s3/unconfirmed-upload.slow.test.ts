import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createContext, createSqsEvent, createTestBackend } from '../../support/backend.ts';
import { countJob, submitJobMessages } from '../../support/count-job.ts';
import { useFakeCredentials } from '../support/credentials.ts';
import { mebibytes, multipartSize } from '../support/fixtures.ts';
import { startStubEndpoint } from '../support/stub-endpoint.ts';

useFakeCredentials();

const webPage = '<html><body>Try again later</body></html>';

/** The SDK takes an answer with the status 200 for an error only if it ends in `</Error>`. */
const errorWithLineBreak = '<Error><Code>InternalError</Code></Error>\n';

/** Stands for an S3 that stores no object, and answers the request that should create it with this body. */
async function startS3(body: string) {
  let openUploads = 0;
  const endpoint = await startStubEndpoint((_, { method, url = '' }) => {
    if (method === 'HEAD') return { status: 404, body: '' };
    if (url.includes('partNumber')) return { headers: { etag: '"a"' }, body: '' };
    if (method === 'DELETE') {
      openUploads -= 1;
      return { status: 204, body: '' };
    }
    if (!url.includes('?uploads')) return { body };
    openUploads += 1;
    return { body: '<Result><UploadId>1</UploadId></Result>' };
  });
  return { ...endpoint, countOpenUploads: () => openUploads };
}

describe('an upload whose answer has the status 200, but no ETag', () => {
  it.each([
    ['a small file gets a web page', 1, webPage],
    ['a large file gets a web page', multipartSize, webPage],
    ['a large file gets an error in the body', multipartSize, errorWithLineBreak],
  ])('lets the job run again, and leaves no parts, if %s', async (_, size, body) => {
    await using s3 = await startS3(body);
    const backend = createTestBackend();
    const { bucket } = onAws({ endpoint: s3.url, bucket: 'files' });
    const job = countJob(async (attempt) => {
      const file = await attempt.writeFile('a', mebibytes(size, 0), { contentType: 'text/plain' });
      return attempt.complete({ file, output: { n: 1 } });
    });
    const jobMessages = await submitJobMessages(backend, job, 'A1');

    const handler = createHandlerOn(job, { ...backend, bucket });
    await handler(createSqsEvent(...jobMessages), createContext(backend));

    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'waiting',
      failure: { code: 'upload-unconfirmed' },
    });
    expect(s3.countOpenUploads()).toBe(0);
  });
});

describe('a large input whose upload gets the status 200, but no ETag', () => {
  const job = defineJob({ name: 'import', input: z.string(), async run() {} });
  const input = 'a'.repeat(300_000);

  function submit(endpoint: string) {
    const { bucket } = onAws({ endpoint, bucket: 'files' });
    return createJobs({ ...createTestBackend(), bucket }).submit(job, { key: 'a', input });
  }

  it('is refused if a proxy answers every request with a web page', async () => {
    await using proxy = await startStubEndpoint(() => ({ body: webPage }));

    await expect(submit(proxy.url)).rejects.toMatchObject({ code: 'input-unconfirmed' });
  });

  it('is accepted if S3 has it', async () => {
    const json = JSON.stringify(input);
    const headers = {
      'content-length': String(json.length),
      'x-amz-checksum-sha256': createHash('sha256').update(json).digest('base64'),
      'x-amz-meta-attempt': 'submit',
    };
    await using s3 = await startStubEndpoint((_, { method }) =>
      method === 'HEAD' ? { headers, body: '' } : { body: '' },
    );

    await expect(submit(s3.url)).resolves.toMatchObject({ status: 'queued' });
  });
});
