import {
  aws_dynamodb as dynamodb,
  aws_iam as iam,
  Stack,
  aws_s3 as s3,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { createLookupParameter } from '../../../lib/infra/imported-lanekeeper.ts';
import { Lanekeeper } from '../../../lib/infra/index.ts';
import {
  arn,
  callersStack,
  createRole,
  createStackWithParameter,
  importQueues,
  keyArn,
  parameterName,
} from '../company-stacks.ts';
import { listDataAccess, listPermissions } from '../permissions.ts';
import { createApp, createLanekeeper, createStack, toTemplate } from '../stacks.ts';

describe('callers in another app', () => {
  it.each(['Task', 'ApiRole', 'legacy'])('may submit and change jobs with the role %s', (role) => {
    const permissions = listPermissions(callersStack().template)[role];

    expect(permissions?.map((text) => text.replace('AWS::Partition', 'aws'))).toEqual(
      expect.arrayContaining([
        `dynamodb:PutItem on ${arn('dynamodb', 'table/TablesJobs')}`,
        's3:PutObject on arn:aws:s3:::results-bucket/inputs/*',
        `sqs:SendMessage on ${arn('sqs', 'JobcopyMessagesQueue')}`,
        `kms:Decrypt on ${keyArn}`,
      ]),
    );
  });

  it('get their variables as a value, or through an alias on its function', () => {
    const { jobs, stack, template } = callersStack();
    const Variables = stack.resolve(jobs.submitEnvironment());

    expect(Variables).toMatchObject({
      LANEKEEPER_BUCKET: 'results-bucket',
      LANEKEEPER_TABLES: '{"jobs":"TablesJobs"}',
    });
    template.hasResourceProperties('AWS::Lambda::Function', { Environment: { Variables } });
  });

  it.each([[undefined], [['copy']]])(
    'synthesize before CDK has read the parameter, for the jobs %j',
    (names) => {
      const stack = createStackWithParameter(undefined);
      const jobs = Lanekeeper.fromLookup(stack, 'Jobs', { parameterName });

      jobs.grantSubmit(createRole(stack, 'Api'), names);

      toTemplate(stack).resourceCountIs('AWS::IAM::Policy', 1);
    },
  );

  it('refuse a parameter that holds something else', () => {
    expect(() =>
      Lanekeeper.fromLookup(createStackWithParameter('on'), 'Jobs', { parameterName }),
    ).toThrow(`"/shop/jobs" doesn't list the resources`);
  });

  it('can look up 60 jobs, but need fromAttributes for 100', () => {
    const publish = (length: number) => () => {
      const stack = createStack();
      const attributes = importAttributes(stack);
      const queues = Array.from({ length }, (_, index) => [
        `send-monthly-invoice-${index}`,
        new sqs.Queue(stack, `Queue${index}`),
      ]);
      createLookupParameter(stack, parameterName, {
        ...attributes,
        queues: Object.fromEntries(queues),
      });
    };

    expect(publish(60)).not.toThrow();
    expect(publish(100)).toThrow(/100 queues take an estimated \d+ bytes, .* 8192.*fromAttributes/);
  });
});

const importAttributes = (stack: Stack) => ({
  jobsTable: dynamodb.Table.fromTableArn(stack, 'Table', arn('dynamodb', 'table/shop')),
  bucket: s3.Bucket.fromBucketName(stack, 'Bucket', 'shop-files'),
  queues: { copy: importQueues(stack, 'copy').queue },
});

describe('Lanekeeper.fromAttributes', () => {
  it('grants the given resources, but not to a principal without a policy', () => {
    const stack = createStack();
    const jobs = Lanekeeper.fromAttributes(stack, 'Jobs', importAttributes(stack));

    expect(jobs.grantSubmit(createRole(stack, 'Api')).success).toBe(true);
    expect(() => jobs.grantSubmit(new iam.AccountPrincipal('210987654321'))).toThrow(
      'could not be added',
    );
    expect(listPermissions(toTemplate(stack))['Api']).toContain(
      `dynamodb:PutItem on ${arn('dynamodb', 'table/shop')}`,
    );
  });

  it('can limit a caller to some jobs, and refuses a name that it does not know', () => {
    const stack = createStack();
    const jobs = Lanekeeper.fromAttributes(stack, 'Jobs', importAttributes(stack));
    const role = createRole(stack, 'Api');

    jobs.grantSubmit(role, ['copy']);

    expect(
      listDataAccess(toTemplate(stack))
        .map(({ path }) => path)
        .join(),
    ).not.toMatch(/job#\*|inputs\/\*/);
    expect(() => jobs.grantSubmit(role, ['cpy'])).toThrow(
      /"cpy" was passed to grantSubmit, but Test\/Jobs has only these jobs: copy/,
    );
  });

  it('refuses a table in another account, and missing queues', () => {
    const stack = new Stack(createApp(), 'Test', { env: { account: '210987654321' } });
    const attributes = importAttributes(stack);
    Lanekeeper.fromAttributes(stack, 'Jobs', attributes);

    expect(() => toTemplate(stack)).toThrow(
      'jobsTable is in the account 123456789012, but the stack is in 210987654321',
    );
    expect(() =>
      Lanekeeper.fromAttributes(stack, 'Empty', { ...attributes, queues: undefined as never }),
    ).toThrow('needs jobsTable, bucket and queues');
  });
});

describe('a caller in another stack of the same app', () => {
  it('depends on the stack of the jobs, and not the other way round', () => {
    const app = createApp();
    const [owner, caller] = [new Stack(app, 'Jobs'), new Stack(app, 'Api')];

    createLanekeeper({ monitoring: false }, owner).grantSubmit(createRole(caller, 'Task'));

    expect(listPermissions(toTemplate(caller))['Task']).toContainEqual(
      expect.stringMatching(/PutItem on .*ImportValue.*TablesJobs/),
    );
    expect(owner.dependencies).toHaveLength(0);
  });
});
