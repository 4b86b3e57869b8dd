// Follows "Run it on an emulator" on MiniStack. With TEST_EMULATOR=localstack, it takes the guide's way for LocalStack.

import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { InvokeCommand, LambdaClient, ListFunctionsCommand } from '@aws-sdk/client-lambda';
import { SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { CreateQueueCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterAll, describe, expect, inject, it, vi } from 'vitest';
import { readStackResources } from '../../lib/aws/stack-outputs.ts';
import { findFreePort, isReachable } from '../../scripts/emulators/ports.ts';
import { parseSteps, type Step, TempProject } from './temp-project.ts';

const emulator = process.env['TEST_EMULATOR'] ?? 'ministack';
const patiently = { timeout: 300_000, interval: 1_000 };

const [emulatorPort, bankPort] = await Promise.all([findFreePort(), findFreePort()]);
const page = readFileSync('docs/guides/run-it-on-an-emulator.md', 'utf8').replaceAll(
  /\b456[67]\b/g,
  (port) => String(port === '4566' ? emulatorPort : bankPort),
);

/** Returns the commands of the `console` blocks between a heading and the next one. */
function listSteps(heading: string): readonly Step[] {
  const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const blocks = [...section.matchAll(/^```console\n([\s\S]*?)^```/gm)];
  if (blocks.length === 0) throw new Error(`the guide has no commands under "${heading}"`);
  return blocks.flatMap(([, session = '']) => parseSteps(session));
}

describe(`a reader who follows "Run it on an emulator" with ${emulator}`, () => {
  const project = new TempProject();
  const servers = new AsyncDisposableStack();
  /** Each command has its own shell, so it begins with the `export` lines of those before it. */
  const exports = ['export PIP_CONSTRAINT=../pinned.txt'];
  let endpoint = `http://127.0.0.1:${emulatorPort}`;

  afterAll(async () => {
    vi.unstubAllEnvs();
    await servers.disposeAsync();
    project[Symbol.dispose]();
  });

  async function follow(heading: string): Promise<string> {
    const outputs: string[] = [];
    for (const step of listSteps(heading)) {
      const { command } = step;
      if (command.startsWith('export ')) exports.push(command);
      else if (command.endsWith(' &')) servers.use(project.startShell(command.slice(0, -2)));
      else outputs.push(await runStep(step));
    }
    return outputs.join('\n');
  }

  /** The reader repeats `jobs show` until the job has ended. */
  function runStep({ command, shownLines }: Step): Promise<string> {
    const run = () => project.runStep({ command: [...exports, command].join('\n'), shownLines });
    return command.includes('jobs show') ? vi.waitFor(run, patiently) : run();
  }

  async function startMiniStack(): Promise<void> {
    // The guide names only MiniStack's version. As in our other tests, a release of a dependency must change nothing.
    const pinned = readFileSync('scripts/emulators/ministack.txt', 'utf8').match(/^\S+==\S+/gm);
    project.writeFile('../pinned.txt', pinned?.join('\n') ?? '');
    await follow('MiniStack without Docker');
    await vi.waitUntil(() => isReachable(endpoint), patiently);
  }

  async function startLocalStack(): Promise<void> {
    const [step] = listSteps('LocalStack without Docker');
    const terminal = servers.use(project.startShell(step?.command ?? ''));
    const [lines, url = ''] = await terminal.waitForOutput(
      /^export AWS_ENDPOINT_URL=(.+)\n(export .+\n)+\n/m,
    );
    exports.push(lines);
    endpoint = url;
  }

  it('deploys the payouts example, and is told what was left out', async () => {
    project.prepareCdkInit(inject('tarball'));
    symlinkSync(resolve('.'), join(project.folder, '../lanekeeper'));
    await follow('1. Create a project');
    await (emulator === 'localstack' ? startLocalStack() : startMiniStack());

    expect(await follow('3. Deploy')).toContain(`Built for ${emulator}, without monitoring`);
  });

  it('runs a payout from its webhook to its event', async () => {
    const receiveEvents = await subscribeToEvents();

    await follow('4. Pay a seller');

    const [event] = await vi.waitUntil(receiveEvents, patiently);
    expect(JSON.parse(event?.Body ?? '')).toMatchObject({ type: 'payout.succeeded' });
    expect(event?.Attributes?.MessageGroupId).toContain('ada');
  });

  it("gets a statement from the stack's own function, whose bundle has no SDK", async () => {
    const lambda = new LambdaClient(connect());
    const { Functions = [] } = await lambda.send(new ListFunctionsCommand());
    const FunctionName = Functions.map((each) => each.FunctionName).find((name) =>
      name?.startsWith('ShopStack-Api'),
    );
    const Payload = JSON.stringify({ body: '{"month":"2026-01","sellerId":"ada"}' });

    // The function answers 202 if the statement takes more than ten seconds.
    const answer = await vi.waitUntil(async () => {
      const response = await lambda.send(new InvokeCommand({ FunctionName, Payload }));
      const text = response.Payload?.transformToString() ?? '';
      return !/"statusCode": ?202|timed out/.test(text) && text;
    }, patiently);

    expect(JSON.parse(answer), answer).toMatchObject({ statusCode: 303 });
  });

  it('deletes the stack', async () => {
    await follow('5. Clean up');

    const { Functions } = await new LambdaClient(connect()).send(new ListFunctionsCommand());
    expect(Functions).toEqual([]);
  });

  /** Directs the SDK of this process to the emulator. */
  function connect(): { readonly endpoint: string } {
    vi.stubEnv('AWS_PROFILE', undefined);
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
    vi.stubEnv('AWS_REGION', 'us-east-1');
    return { endpoint };
  }

  /** The example has no consumer, so a queue of this test shows what one would receive. */
  async function subscribeToEvents() {
    const { resources } = await readStackResources('ShopStack', connect());
    const sqs = new SQSClient(connect());
    const statement = { Effect: 'Allow', Principal: '*', Action: 'sqs:*', Resource: '*' };
    const Attributes = { FifoQueue: 'true', Policy: JSON.stringify({ Statement: [statement] }) };
    const { QueueUrl } = await sqs.send(
      new CreateQueueCommand({ QueueName: 'events.fifo', Attributes }),
    );
    await new SNSClient(connect()).send(
      new SubscribeCommand({
        TopicArn: resources.targets['events'],
        Protocol: 'sqs',
        Endpoint: 'arn:aws:sqs:us-east-1:000000000000:events.fifo',
        Attributes: { RawMessageDelivery: 'true' },
      }),
    );
    const receive = new ReceiveMessageCommand({ QueueUrl, MessageSystemAttributeNames: ['All'] });
    return async () => {
      const { Messages = [] } = await sqs.send(receive);
      return Messages.length > 0 && Messages;
    };
  }
});
