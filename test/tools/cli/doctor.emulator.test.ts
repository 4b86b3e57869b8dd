import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  createDeployment,
  createJobQueue,
  createMapping,
  createStack,
  queueMappingSettings,
  type TestDeployment,
} from '../../aws/support/deployment.ts';
import { createFifoQueue, readQueueArn, uniqueName } from '../../aws/support/queues.ts';
import {
  deploymentEnv,
  emulatorEndpoint,
  parseJsonLines,
  runCli,
  splitLines,
  unreachableEndpoint,
} from '../../support/cli.ts';

const doctor = (args: readonly string[], env: Readonly<Record<string, string | undefined>> = {}) =>
  runCli(['doctor', ...args], { env });

describe('lanekeeper doctor', () => {
  it('exits with 1 if the endpoint of the stack is unreachable', async () => {
    const options = ['--endpoint', unreachableEndpoint, '--region', 'eu-west-1'];
    const { code, stderr } = await doctor(['--stack', 'prod', ...options]);

    expect(stderr).toMatch(/^endpoint-unreachable: can't reach http:\/\/127\.0\.0\.1:1 /);
    expect(code).toBe(1);
  });
});

/** Neither the variables nor a profile provide a region or credentials. */
const envWithoutRegion = {
  AWS_REGION: undefined,
  AWS_DEFAULT_REGION: undefined,
  AWS_PROFILE: undefined,
  AWS_ACCESS_KEY_ID: undefined,
  AWS_SECRET_ACCESS_KEY: undefined,
  AWS_CONFIG_FILE: join(tmpdir(), 'no-such-file'),
  AWS_SHARED_CREDENTIALS_FILE: join(tmpdir(), 'no-such-file'),
  LANEKEEPER_TABLES: '{"jobs":"jobs","messages":"messages"}',
  LANEKEEPER_BUCKET: 'bucket',
  LANEKEEPER_TARGETS: '{}',
};

describe('a command without a region', () => {
  it.each([[['doctor']], [['doctor', '--stack', 'prod']], [['jobs', 'list', 'count']]])(
    'exits with 2 before it calls AWS: %j',
    async (args) => {
      const { code, stderr, stdout } = await runCli(args, { env: envWithoutRegion });

      expect(stderr).toMatch(
        /^region-missing: no region is set for AWS: set AWS_REGION, [^\n]*\n$/,
      );
      expect([code, stdout]).toEqual([2, '']);
    },
  );

  it('gets a default region and credentials if it has an endpoint', async () => {
    const { code, stdout } = await doctor(['--endpoint', unreachableEndpoint], envWithoutRegion);

    expect(stdout).toMatch(/^error {4}endpoint-unreachable: can't reach http:\/\/127\.0\.0\.1:1 /);
    expect(stdout).not.toMatch(/region-missing|credentials-missing/);
    expect(code).toBe(1);
  });
});

describe('lanekeeper doctor for a stack', () => {
  let deployment: TestDeployment;
  let stack = '';
  beforeAll(async () => {
    deployment = await createDeployment();
    stack = await createStack({ LanekeeperResources: deployment.settings });
  });

  it('lists its warnings and checks, and exits with 0 if the stack is healthy', async () => {
    const result = await doctor(['--stack', stack, '--endpoint', emulatorEndpoint]);

    expect(result).toMatchObject({ code: 0, stderr: '' });
    expect(splitLines(result.stdout)).toEqual([
      `checked  tables: ${Object.values(deployment.settings.tables ?? {}).join(', ')}`,
      `checked  bucket: ${deployment.settings.bucket}`,
      'checked  targets: events, job-count, dead-letters, wake-ups',
      'checked  3 event source mappings, with their queues and functions',
      "checked  this machine's clock",
      'errors: 0, warnings: 0',
    ]);
  });

  it('checks a stack that has only a QueueFunction, whose queue other commands find by its id', async () => {
    const { targets, mappings } = deployment.settings;
    const name = await createStack({
      OrdersResources: {
        construct: 'Orders',
        tables: {},
        bucket: '',
        targets: { Orders: targets?.['job-count'] },
        mappings: { Orders: mappings['job-count'] },
      },
    });
    const options = ['--endpoint', emulatorEndpoint, '--stack'];

    const report = await doctor([...options, name]);
    const letters = await runCli(['dead-letters', 'list', 'Orders', ...options, `${name}/Orders`]);

    expect(report.stdout).toMatch(/^checked {2}targets: Orders\nchecked {2}1 event source mapping/);
    expect(splitLines(report.stdout).at(-1)).toBe('errors: 0, warnings: 0');
    expect(letters).toMatchObject({ code: 0, stdout: 'no dead letters found\n' });
  });

  it('expects full retention and dead letters, but no mapping, for a queue that containers read', async () => {
    const { targets, mappings } = deployment.settings;
    const bareQueue = await createFifoQueue({ MessageRetentionPeriod: '345600' });
    const env = {
      ...deploymentEnv({
        ...deployment.settings,
        targets: { ...targets, 'job-bare': bareQueue },
      }),
      LANEKEEPER_MAPPINGS: JSON.stringify({
        ...mappings,
        'job-count': 'container',
        'job-bare': 'container',
      }),
    };

    const { stdout } = await doctor([], env);

    expect(splitLines(stdout).filter((line) => line.startsWith('error '))).toEqual([
      expect.stringMatching(/queue-retention-short: .*job-bare/),
      expect.stringMatching(/queue-without-dead-letters: .*job-bare/),
    ]);
  });

  it('prints repairs that reach the emulator, and never AWS', async () => {
    const arn = await readQueueArn(await createFifoQueue({ MessageRetentionPeriod: '345600' }));
    const [region, account, name] = arn.split(':').slice(3);
    const env = {
      ...deploymentEnv({ ...deployment.settings, targets: { 'job-bare': arn } }),
      LANEKEEPER_MAPPINGS: JSON.stringify({ 'job-bare': 'container' }),
    };

    const { stdout } = await doctor([], env);

    expect(stdout).toContain(
      `: aws --region ${region} --endpoint-url ${emulatorEndpoint} sqs set-queue-attributes --queue-url ${emulatorEndpoint}/${account}/${name} `,
    );
    expect(stdout).not.toContain('amazonaws.com');
  });

  it.each([
    'lanekeeper cleanup',
    'owner: aws team',
    '--queue-url https://sqs.eu-west-1.amazonaws.com/1/q',
  ])('keeps the name of the lifecycle rule "%s" in a repair', async (ID) => {
    const s3 = new S3({ forcePathStyle: true });
    const Bucket = uniqueName();
    const rule = {
      ID,
      Status: 'Enabled',
      Filter: { Prefix: '' },
      Expiration: { Days: 1 },
    } as const;
    await s3.createBucket({ Bucket });
    await s3.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules: [rule] } });
    const env = deploymentEnv({ ...deployment.settings, bucket: Bucket });

    const { stdout } = await doctor(['--endpoint', emulatorEndpoint], env);

    expect(stdout).toContain(`has the lifecycle rule "${ID}"`);
    expect(stdout).toContain(`"ID":"${ID}"`);
  });

  it('reports malformed mappings once', async () => {
    const env = { ...deploymentEnv(deployment.settings), LANEKEEPER_MAPPINGS: '[' };

    const { stdout } = await doctor([], env);

    expect(stdout).toMatch(/^error {4}setting-malformed: .*LANEKEEPER_MAPPINGS must be/);
    expect(splitLines(stdout).at(-1)).toBe('errors: 1, warnings: 0');
  });

  it('finds the resources in the variables, prints an error as JSON, and exits with 1', async () => {
    // A function may have only one mapping for each queue.
    const queue = await createJobQueue();
    const targets = { ...deployment.settings.targets, 'job-count': queue };
    const id = await createMapping(deployment.name, await readQueueArn(queue), {
      ...queueMappingSettings,
      Enabled: false,
    });

    const result = await doctor(['--json'], {
      ...deploymentEnv({ ...deployment.settings, targets }),
      LANEKEEPER_MAPPINGS: JSON.stringify({
        ...deployment.settings.mappings,
        'job-count': id,
      }),
    });

    expect(result).toMatchObject({ code: 1, stderr: '' });
    expect(parseJsonLines(result.stdout)).toEqual([
      {
        kind: 'finding',
        level: 'error',
        code: 'mapping-disabled',
        message: expect.stringMatching(
          `^the event source mapping "${id}" .* is Disabled .*\\. Enable it: aws `,
        ),
      },
      expect.objectContaining({ kind: 'summary', errors: 1, warnings: 0 }),
    ]);
  });

  it.each([
    [
      'does not exist',
      async () => 'no-such-stack',
      new RegExp(`^stack-missing: .*"no-such-stack" in us-east-1 at ${emulatorEndpoint}: .*\\.env`),
    ],
    ['has no lanekeeper output', () => createStack({ Url: 'x' }), /^stack-output-missing: /],
  ])('exits with 1 if the stack %s', async (_, getName, message) => {
    const { code, stderr } = await doctor(['--stack', await getName(), '--region', 'us-east-1'], {
      AWS_ENDPOINT_URL: emulatorEndpoint,
    });

    expect(stderr).toMatch(message);
    expect(code).toBe(1);
  });
});
