import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { compileCacheEnv } from '../../support/cli.ts';
import { sqsRecord } from '../../support/sqs-events.ts';
import type { AwsStub } from './aws-stub.ts';
import type { Deployed } from './deployments.ts';

export const createMessageEvent = () => ({ Records: [sqsRecord('A1', { sentAt: Date.now() })] });

/** Loads a function in a process of its own, and invokes it if there is an event. Returns what it has printed. */
export async function runFunction(deployed: Deployed, aws: AwsStub, event?: object) {
  const program = `
    const { handler } = await import(${JSON.stringify(deployed.bundle)});
    if (typeof handler !== 'function') throw new Error('the bundle exports no handler');
    const event = ${JSON.stringify(event)};
    const context = { getRemainingTimeInMillis: () => ${deployed.timeoutSeconds} * 1000 };
    if (event) console.log(JSON.stringify(await handler(event, context)));
    process.exit();`;
  return (await startNode(['--input-type=module', '--eval', program], deployed, aws)).stdout;
}

/** Runs a container until it polls, or else has deleted its message, and stops it. Returns what it has printed. */
export async function runContainer(deployed: Deployed, aws: AwsStub, getsMessage: boolean) {
  const queue = String(deployed.environment['LANEKEEPER_QUEUE']);
  if (getsMessage) aws.sendMessage(queue);
  const lastRequest = getsMessage ? /^DeleteMessageBatch .*"A1"/ : /^ReceiveMessage /;
  const isDone = () => aws.requests.some((each) => lastRequest.test(each) && each.includes(queue));
  const running = startNode(['--conditions=lanekeeper-source', deployed.bundle], deployed, aws);
  const stopping = vi.waitUntil(isDone, 60_000).finally(() => running.child.kill('SIGTERM'));
  const [{ stdout }] = await Promise.all([running, stopping]);
  return stdout;
}

/** The result rejects with the process's error output, unless its exit code is 0. */
function startNode(args: readonly string[], { environment }: Deployed, aws: AwsStub) {
  const env = { ...compileCacheEnv, ...aws.environment, ...environment };
  return promisify(execFile)(process.execPath, args, { env });
}
