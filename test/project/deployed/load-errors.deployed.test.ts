// Tests how our plug-in in scripts/emulators/localexec reports a function whose module doesn't load.

import { randomUUID } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CloudWatchLogs } from '@aws-sdk/client-cloudwatch-logs';
import { Lambda, waitUntilFunctionActiveV2 } from '@aws-sdk/client-lambda';
import { SQS } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createZip } from '../../aws/support/zip.ts';

/** Runs the code in a file while it loads, so that a test can break and fix the function without deploying it again. */
const code = `import { readFileSync } from 'node:fs';
console.log('loading');
await eval(readFileSync(process.env.SETUP_FILE, 'utf8'));
export const handler = async ({ shouldExit, Records }) => {
  if (shouldExit) process.exit(1);
  console.log('handled', Records?.[0].body);
};`;

const throwError = "throw new Error('no table name')";
const errorWithStack = /Error: no table name\n +at .*index\.mjs/;

const lambda = new Lambda({});
const logs = new CloudWatchLogs({});
const sqs = new SQS({});

describe('a function that fails to load on our LocalStack', () => {
  describe.each(['its first start', 'a restart'])('at %s', (moment) => {
    it.each([
      ['throws', throwError, errorWithStack],
      ['imports a missing module', "import('missing')", /Cannot find package 'missing'/],
      ['exits', 'process.exit(0)', /did not load: exited/],
      ['hangs', 'new Promise(() => {})', /did not load: timed-out/],
    ])('fails the invocation and logs why if it %s', async (_, setup, reason) => {
      const { FunctionName, writeSetup } = await createFunction();
      if (moment === 'a restart')
        await lambda.invoke({ FunctionName, Payload: '{"shouldExit":true}' });
      writeSetup(setup);

      const { FunctionError, LogResult = '' } = await lambda.invoke({
        FunctionName,
        LogType: 'Tail',
      });

      expect(FunctionError).toBe('Unhandled');
      expect(atob(LogResult).match(/^loading$/gm)).toEqual(['loading']);
      await waitForLog(FunctionName, reason);
    });
  });

  it('logs the error behind a queue, and receives the message once it loads', async () => {
    const { FunctionName, writeSetup } = await createFunction();
    writeSetup(throwError);
    const { QueueUrl } = await sqs.createQueue({
      QueueName: FunctionName,
      Attributes: { VisibilityTimeout: '3' },
    });
    const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['QueueArn'] });
    const { UUID } = await lambda.createEventSourceMapping({
      FunctionName,
      EventSourceArn: Attributes?.QueueArn,
      FunctionResponseTypes: ['ReportBatchItemFailures'],
    });
    onTestFinished(async () => {
      await lambda.deleteEventSourceMapping({ UUID });
      await sqs.deleteQueue({ QueueUrl });
    });

    await sqs.sendMessage({ QueueUrl, MessageBody: 'order-1' });
    await waitForLog(FunctionName, errorWithStack);

    writeSetup('');
    await waitForLog(FunctionName, /handled order-1/);
  });
});

async function createFunction() {
  const FunctionName = `load-${randomUUID()}`;
  const setupFile = join(tmpdir(), FunctionName);
  const writeSetup = (setup: string) => writeFileSync(setupFile, setup);
  writeSetup('');
  await lambda.createFunction({
    FunctionName,
    Runtime: 'nodejs22.x',
    Handler: 'index.handler',
    Role: 'arn:aws:iam::000000000000:role/log',
    Environment: { Variables: { SETUP_FILE: setupFile } },
    Code: { ZipFile: createZip(new Map([['index.mjs', Buffer.from(code)]])) },
  });
  onTestFinished(async () => {
    await lambda.deleteFunction({ FunctionName });
    rmSync(setupFile);
  });
  await waitUntilFunctionActiveV2({ client: lambda, maxWaitTime: 100 }, { FunctionName });
  return { FunctionName, writeSetup };
}

async function waitForLog(functionName: string, pattern: RegExp): Promise<void> {
  await expect
    .poll(() => readLog(functionName), { timeout: 60_000, interval: 250 })
    .toMatch(pattern);
}

async function readLog(functionName: string): Promise<string> {
  const { events = [] } = await logs.filterLogEvents({
    logGroupName: `/aws/lambda/${functionName}`,
  });
  return events.map(({ message }) => message).join('');
}
