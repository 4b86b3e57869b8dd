// Tests our plug-in in scripts/emulators/localexec, on which every test relies that reads a function's log.

import { randomUUID } from 'node:crypto';
import { Lambda, waitUntilFunctionActiveV2 } from '@aws-sdk/client-lambda';
import { beforeAll, describe, expect, it } from 'vitest';
import { createZip } from '../../aws/support/zip.ts';

/** Prints more than a pipe holds, and then runs the code in its event. */
const code = `exports.handler = async ({ ending }) => {
  console.error('x'.repeat(200_000));
  process.stderr.write('last words');
  return eval(ending);
};`;

const startChild = "require('child_process').spawn('sleep', ['600'], { stdio: 'inherit' })";
const respondEarly =
  "fetch('http://' + process.env.AWS_LAMBDA_RUNTIME_API + '/response', { method: 'POST', body: '1' })";

describe('the log of a function on our LocalStack', () => {
  const lambda = new Lambda({});
  const FunctionName = `log-${randomUUID()}`;

  beforeAll(async () => {
    await lambda.createFunction({
      FunctionName,
      Runtime: 'nodejs22.x',
      Handler: 'index.handler',
      Timeout: 100,
      Role: 'arn:aws:iam::000000000000:role/log',
      Code: { ZipFile: createZip(new Map([['index.cjs', Buffer.from(code)]])) },
    });
    await waitUntilFunctionActiveV2({ client: lambda, maxWaitTime: 100 }, { FunctionName });
    return () => lambda.deleteFunction({ FunctionName });
  });

  async function invokeAndReadLog(ending: string): Promise<string> {
    const Payload = JSON.stringify({ ending });
    const { LogResult = '' } = await lambda.invoke({ FunctionName, Payload, LogType: 'Tail' });
    return atob(LogResult);
  }

  it('ends with the error that the function throws', async () => {
    expect(await invokeAndReadLog("throw new Error('out of stock')")).toMatch(
      /Error: out of stock\n( +at .*\n)+END /,
    );
  });

  it.each([
    ['returns', '1'],
    ['responds and then exits', `${respondEarly}.then(() => process.exit())`],
    ['is killed', "process.kill(process.pid, 'SIGKILL')"],
    ['exits while its child still runs', `${startChild}; process.exit(1)`],
  ])('is complete if the function %s', async (_, ending) => {
    expect(await invokeAndReadLog(ending)).toContain('\nlast words\nEND ');
  });
});
