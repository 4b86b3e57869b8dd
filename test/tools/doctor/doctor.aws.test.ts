import { EventBridgeClient, RemoveTargetsCommand } from '@aws-sdk/client-eventbridge';
import {
  DeleteEventSourceMappingCommand,
  GetFunctionConfigurationCommand,
  LambdaClient,
  PublishVersionCommand,
  PutFunctionRecursionConfigCommand,
  UpdateFunctionConfigurationCommand,
} from '@aws-sdk/client-lambda';
import { SetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import {
  createDeployment,
  createFunction,
  createJobQueue,
  createMapping,
  putRule,
  queueMappingSettings,
  readStreamArn,
  streamMappingSettings,
  type TestDeployment,
} from '../../aws/support/deployment.ts';
import { startProxy } from '../../aws/support/proxy.ts';
import { readQueueArn, uniqueName } from '../../aws/support/queues.ts';
import { createTestResources } from '../../aws/support/resources.ts';

const findCodes = async (settings: DoctorSettings) =>
  (await runDoctor(settings)).findings.map(({ level, code }) => `${level} ${code}`);

describe('the doctor', () => {
  let deployment: TestDeployment;
  beforeAll(async () => {
    deployment = await createDeployment();
  });

  /** Returns the settings with one mapping added or replaced. */
  const withMapping = (name: string, id: string): DoctorSettings => ({
    ...deployment.settings,
    mappings: { ...deployment.settings.mappings, [name]: id },
  });

  it('sends no write', async () => {
    await using proxy = await startProxy();

    await runDoctor({ ...deployment.settings, endpoint: proxy.url });

    const operations = new Set(proxy.requests.map(({ operation }) => operation));
    expect([...operations].toSorted()).toEqual([
      'DescribeRule',
      'DescribeTable',
      'DescribeTimeToLive',
      'GetObject',
      'GetQueueAttributes',
      'GetQueueUrl',
      'ListRuleNamesByTarget',
      'event-source-mappings',
      'functions',
    ]);
  });

  it('reports a mapping that is disabled or deleted', async () => {
    const queue = await createJobQueue();
    const id = await createMapping(deployment.name, await readQueueArn(queue), {
      ...queueMappingSettings,
      Enabled: false,
    });
    const settings = {
      ...withMapping('job-count', id),
      targets: { ...deployment.settings.targets, 'job-count': queue },
    };

    expect(await findCodes(settings)).toEqual(['error mapping-disabled']);
    await new LambdaClient({}).send(new DeleteEventSourceMappingCommand({ UUID: id }));
    expect((await runDoctor(settings)).findings).toEqual([
      {
        level: 'error',
        code: 'mapping-missing',
        message: expect.stringContaining(
          `the event source mapping "${id}" (configured as "job-count") does not`,
        ),
      },
    ]);
  });

  it('reports each mapping of a function that falsely states that it reports failures', async () => {
    const name = uniqueName();
    await createFunction(name, { LANEKEEPER_REPORTS_FAILURES: 'true' });
    const addMapping = async (settings: typeof queueMappingSettings) =>
      createMapping(name, await readQueueArn(await createJobQueue()), settings);
    const own = await addMapping(queueMappingSettings);
    const added = await addMapping({});
    const expected = {
      level: 'error',
      code: 'mapping-partial-responses-off',
      repair: [
        `lambda update-event-source-mapping --uuid ${added} --function-response-types ReportBatchItemFailures`,
      ],
    };

    expect((await runDoctor(withMapping('queue-orders', own))).findings).toMatchObject([expected]);
    expect(await runDoctor({ ...deployment.settings, ownFunction: name })).toMatchObject({
      findings: [expected],
      checked: [`2 event source mappings of the function ${name}`],
    });
  });

  // An alias takes the same path, but LocalStack's GetFunctionConfiguration can't resolve one.
  it('reports a false statement that only an older version of the function still makes', async () => {
    const FunctionName = uniqueName();
    const lambda = new LambdaClient({});
    await createFunction(FunctionName, { LANEKEEPER_REPORTS_FAILURES: 'true' });
    const { FunctionArn: versionArn = '' } = await lambda.send(
      new PublishVersionCommand({ FunctionName }),
    );
    const Environment = { Variables: { LANEKEEPER_REPORTS_FAILURES: 'false' } };
    await lambda.send(new UpdateFunctionConfigurationCommand({ FunctionName, Environment }));
    const createQueue = async () => readQueueArn(await createJobQueue());
    const own = await createMapping(FunctionName, await createQueue(), queueMappingSettings);
    await createMapping(versionArn, await createQueue(), {});
    const expected = ['error mapping-partial-responses-off'];

    expect(await findCodes(withMapping('queue-orders', own))).toEqual(expected);
    expect(
      (await findCodes({ ...deployment.settings, ownFunction: FunctionName })).toSorted(),
    ).toEqual([...expected, 'warning mapping-unknown']);
  });

  it('names the rule if the timer is dead', async () => {
    const { name, settings } = deployment;
    await putRule(name, 'DISABLED');
    const { findings } = await runDoctor(settings);
    await putRule(name, 'ENABLED');

    expect(findings).toMatchObject([
      { code: 'rule-disabled', repair: [`events enable-rule --name ${name}`] },
    ]);
  });

  it('names both targets of a missing rule, so that the repair also restores schedules', async () => {
    const { name, settings } = deployment;
    await new EventBridgeClient({}).send(new RemoveTargetsCommand({ Rule: name, Ids: ['timer'] }));
    const { findings } = await runDoctor(settings);
    await putRule(name, 'ENABLED');

    expect(findings).toMatchObject([
      { code: 'rule-missing', message: expect.stringMatching(/targets.*"timer".*"schedules"/) },
    ]);
  });

  it('says that it can’t decrypt a function’s variables, instead of missing them', async () => {
    const send = LambdaClient.prototype.send;
    const Environment = { Error: { ErrorCode: 'AccessDeniedException' } };
    using _ = vi.spyOn(LambdaClient.prototype, 'send').mockImplementation(function (
      this: LambdaClient,
      command,
    ) {
      if (!(command instanceof GetFunctionConfigurationCommand))
        return Reflect.apply(send, this, [command]);
      return Promise.resolve({ Environment, KMSKeyArn: 'our-key' });
    });

    const { findings } = await runDoctor(deployment.settings);

    expect(findings.map(({ code }) => code)).toEqual(['variables-unreadable']);
    expect(findings[0]?.message).toContain('Allow kms:Decrypt on our-key');
  });

  it('reports a mapping that reads the stream of another table', async () => {
    const { settings } = await createTestResources();
    const other = await readStreamArn(settings.tables?.['jobs']);
    const id = await createMapping(deployment.name, other, {
      ...streamMappingSettings,
      Enabled: false,
    });

    expect((await runDoctor(withMapping('relay', id))).findings).toMatchObject([
      {
        code: 'mapping-disabled',
        message: expect.stringContaining('the relay does not run'),
        repair: [expect.stringContaining(`--uuid ${id} --enabled`)],
      },
      { code: 'stream-changed' },
    ]);
  });

  it('warns if Lambda may stop the function of a job as a recursive loop', async () => {
    const FunctionName = uniqueName();
    await createFunction(FunctionName);
    await new LambdaClient({}).send(
      new PutFunctionRecursionConfigCommand({ FunctionName, RecursiveLoop: 'Terminate' }),
    );
    const queue = await readQueueArn(deployment.settings.targets?.['job-count'] ?? '');
    const id = await createMapping(FunctionName, queue, queueMappingSettings);

    expect((await runDoctor(withMapping('job-count', id))).findings).toMatchObject([
      {
        level: 'warning',
        code: 'recursion-terminated',
        repair: [expect.stringContaining(`--function-name ${FunctionName} --recursive-loop Allow`)],
      },
    ]);
    expect(await findCodes(withMapping('orders', id))).toEqual([]);
  });

  it('checks the visibility timeout and the redrive policy of a mapped queue', async () => {
    const QueueUrl = await createJobQueue();
    const id = await createMapping(
      deployment.name,
      await readQueueArn(QueueUrl),
      queueMappingSettings,
    );
    const settings = {
      ...withMapping('job-count', id),
      targets: { ...deployment.settings.targets, 'job-count': QueueUrl },
    };
    const Attributes = { VisibilityTimeout: '359', RedrivePolicy: '' };

    expect(await findCodes(settings)).toEqual([]);
    await new SQSClient({}).send(new SetQueueAttributesCommand({ QueueUrl, Attributes }));
    expect(await findCodes(settings)).toEqual([
      'error queue-visibility-short',
      'error queue-without-dead-letters',
    ]);
  });

  it('reports denied reads, and draws no conclusions about those resources', async () => {
    await using proxy = await startProxy();
    proxy.deny('event-source-mappings');

    const { findings } = await runDoctor({ ...deployment.settings, endpoint: proxy.url });

    expect(findings.map(({ code }) => code)).toEqual(Array(3).fill('access-denied'));
    expect(findings[0]?.message).toContain(
      'Allow lambda:GetEventSourceMapping for the user or role',
    );
  });

  it.each([
    ['ahead of', -60_000],
    ['behind', 60_000],
  ])('reports a clock that is %s that of AWS', async (direction, shift) => {
    await using proxy = await startProxy();
    proxy.shiftClock(shift);

    const { findings } = await runDoctor({ ...deployment.settings, endpoint: proxy.url });

    expect(findings).toMatchObject([
      {
        level: 'error',
        code: 'clock-skewed',
        message: expect.stringContaining(` s ${direction} that`),
      },
    ]);
  });

  it('reports each missing table once', async () => {
    const missing = { ...deployment.settings.tables, jobs: 'missing', messages: 'missing-too' };

    expect(await findCodes({ ...deployment.settings, tables: missing })).toEqual([
      'error table-missing',
      'error table-missing',
    ]);
  });
});
