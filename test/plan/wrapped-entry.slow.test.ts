import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createBundler } from '../../lib/plan/bundler.ts';
import { readProject } from '../../lib/plan/config/read-project.ts';
import { writeProject } from '../infra/project-files.ts';
import { contextWithTimeLeft, sqsEvent } from '../support/sqs-events.ts';

const context = contextWithTimeLeft(60_000);

/** Bundles the generated entry of a queue, whose `wrap` returns this expression. */
async function loadHandler(wrapped: string): Promise<(...args: unknown[]) => Promise<unknown>> {
  const config = writeProject({
    'orders.ts': `import { defineQueue } from 'lanekeeper';
      export const orders = defineQueue({ name: 'orders', parse: String, async handle() {} });`,
    'wrap.ts': `import middy from '@middy/core';
      import httpErrorHandler from '@middy/http-error-handler';
      import { createHandler } from 'lanekeeper/aws';
      export default (definition) => ${wrapped};`,
    'lanekeeper.config.ts': `import { orders } from './orders.ts';
      export default { queues: [orders], wrap: 'wrap.ts' };`,
  });
  const outfile = join(dirname(config), 'index.mjs');
  const entryPoints = [String(readProject(config).entries['orders'])];
  createBundler(config, { external: ['@smithy/*'] })({ entryPoints, outfile, minify: true });
  vi.stubEnv('LANEKEEPER_TABLES', '{"messages":"messages"}');
  vi.stubEnv('LANEKEEPER_TARGETS', '{"dead-letters":"http://127.0.0.1:1/0/dead.fifo"}');
  onTestFinished(() => void vi.unstubAllEnvs());
  return (await import(outfile)).handler;
}

describe('a bundled entry with wrap', () => {
  it('keeps its batch if @middy/http-error-handler answers an error, and still answers other events', async () => {
    const handler = await loadHandler(`middy(createHandler(definition))
      .before(() => { throw new Error('the secret could not be read'); })
      .use(httpErrorHandler({ logger: false }))`);

    await expect(handler(sqsEvent('A1'), context)).rejects.toMatchObject({
      code: 'response-invalid',
      message: expect.stringMatching(/"statusCode".*@middy\/http-error-handler/),
    });
    for (const event of [{ source: 'serverless-plugin-warmup' }, { Records: [] }, null])
      expect(await handler(event, context)).toMatchObject({ statusCode: 500 });
  });

  it('keeps its batch if middleware has taken the records out of the event', async () => {
    const handler = await loadHandler('async (event) => { event.Records.length = 0; }');

    await expect(handler(sqsEvent('A1'), context)).rejects.toThrow('got undefined');
  });

  it('passes on all arguments and a proper response, and takes no callback', async () => {
    const handler = await loadHandler('async (...args) => ({ batchItemFailures: [], args })');
    const args = [sqsEvent('A1'), context, () => {}];

    expect(await handler(...args)).toEqual({ batchItemFailures: [], args });
    expect(handler).toHaveLength(2);
  });

  it('fails at its start if wrap returns no handler', async () => {
    await expect(loadHandler('undefined')).rejects.toThrow(
      '"wrap" function returned undefined instead',
    );
  });
});
