// Follows "Keep only the newest result". The emulator is MiniStack, unless TEST_EMULATOR is localstack.

import { Lambda } from '@aws-sdk/client-lambda';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startLocalStack } from '../../../scripts/emulators/localstack.ts';
import { startMiniStack } from '../../../scripts/emulators/ministack.ts';
import { TempProject } from './temp-project.ts';

const emulatorName = process.env['TEST_EMULATOR'] ?? 'ministack';

/** What the page leaves to its reader. */
const ownFiles = {
  'lanekeeper.config.ts': `
    import { defineConfig } from 'lanekeeper';
    import { edits, render } from './src/documents.ts';
    import { tidy } from './src/tidy.ts';
    export default defineConfig({ queues: [edits], jobs: [render], consumers: [tidy], wrap: 'functions/middleware.ts' });`,
  'src/api.ts': `
    import { getLink } from './links.ts';
    export const handler = () => Promise.all([getLink('memo', 'page'), getLink('memo', 'preview')]);`,
  'src/print-links.ts': `
    import { handler } from './api.ts';
    console.log(JSON.stringify(await handler()));`,
  'infra/app.ts': `
    import { App, Duration, Stack } from 'aws-cdk-lib';
    import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs';
    import { Lanekeeper } from 'lanekeeper/infra';
    const stack = new Stack(new App(), 'shop');
    const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', { alarmTopic: false });
    const bundling = { externalModules: ['@aws-sdk/*'] };
    const api = new NodejsFunction(stack, 'Api', { entry: 'src/api.ts', bundling, functionName: 'api', timeout: Duration.minutes(2) });
    lanekeeper.grantReadFiles(api, ['render']);
    lanekeeper.grantReadTables(api, ['documents']);`,
};

const createText = (version: number) => String(version).repeat(100);
const newestFiles = [createText(3), createText(3).slice(0, 80)];

const download = (links: readonly string[]) =>
  Promise.all(links.map(async (link) => (await fetch(link)).text()));

describe('the service that keeps only the newest result', () => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  beforeAll(() => project.followGuide('docs/guides/keep-the-newest-result.md', ownFiles));

  /** Sends three versions out of order, and waits until the first is erased and the late one is superseded. */
  async function sendEdits(...flags: readonly string[]): Promise<void> {
    const lanekeeper = (...args: string[]) =>
      project.run('node_modules/.bin/lanekeeper', ...args, ...flags);
    async function send(version: number, key: string, outcome: string): Promise<void> {
      const edit = JSON.stringify({ id: 'memo', version, text: createText(version) });
      await lanekeeper('queues', 'send', 'edits', edit, '--group', 'memo');
      await expect
        .poll(() => lanekeeper('jobs', 'show', 'render', key), {
          timeout: 300_000,
          interval: 2_000,
        })
        .toContain(outcome);
    }
    await send(1, 'memo:1', 'succeeded');
    await send(3, 'memo:1', 'its data was erased');
    await send(2, 'memo:2', 'superseded');
  }

  it('passes its type check and its test in memory', async () => {
    await project.run('npm', 'run', 'types');
    expect(await project.run('npm', 'test')).toContain('Tests  1 passed (1)');
  });

  it('hands out the newest files under dev', async () => {
    await using dev = project.startDev();
    await dev.waitForOutput(/^console +\S+\n/m);

    await sendEdits();
    const links = await project.run('node', '--env-file=.lanekeeper/dev.env', 'src/print-links.ts');

    expect(await download(JSON.parse(links))).toEqual(newestFiles);
  });

  it(`hands out the newest files on ${emulatorName}`, async () => {
    const emulator = await (emulatorName === 'localstack' ? startLocalStack() : startMiniStack());
    onTestFinished(() => emulator.stop());
    const { endpoint } = emulator;
    await project.shell(`
      export AWS_ENDPOINT_URL=${endpoint} LANEKEEPER_EMULATOR=${emulatorName}
      export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_REGION=us-east-1
      npx cdk bootstrap && npx cdk deploy --require-approval never`);

    await sendEdits('--stack', 'shop', '--endpoint', endpoint);
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
    const lambda = new Lambda({ endpoint, region: 'us-east-1', credentials });
    const { Payload } = await lambda.invoke({ FunctionName: 'api' });

    expect(await download(JSON.parse(Payload?.transformToString() ?? ''))).toEqual(newestFiles);
  });
});
