import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { readStackResources } from '../../lib/aws/stack-outputs.ts';
import { parseGroupId } from '../../lib/core/ids.ts';
import { installCfnLint, lintTemplates } from '../infra/cfn-lint.ts';
import { memoize } from '../infra/stacks.ts';
import { Account, patiently } from '../stacks/account.ts';
import { synthesizeWorkerFacts } from './cdk.ts';
import { listEdits, listFacts, type Template, type Untyped } from './facts.ts';
import { alarmTopicArn, buildProject } from './project.ts';

const path = 'examples/sam/template.yaml';
const source = readFileSync(path, 'utf8');

const expand = memoize(async (): Promise<Template> => {
  const options = {
    input: source,
    encoding: 'utf8',
    env: { ...process.env, AWS_DEFAULT_REGION: 'us-east-1' },
  } as const;
  return JSON.parse(execFileSync(await installCfnLint(), ['test/examples/expand-sam.py'], options));
});

const cdkFacts = memoize(() => synthesizeWorkerFacts());

const compare = (template: Template, cdk = cdkFacts()) =>
  listEdits(cdk, listFacts(template), () => path);

describe('the SAM example', () => {
  it('has the same resources, settings and rights as the CDK template', async () => {
    expect(compare(await expand())).toEqual([]);
  });

  it('is clean under cfn-lint, before and after the transform', async () => {
    expect(await lintTemplates({ source, expanded: await expand() })).toEqual([]);
  });
});

describe('the deployed SAM example', { timeout: 300_000 }, () => {
  let account: Account;

  beforeAll(async () => {
    account = new Account();
    await account.open();
    const folder = await buildProject();
    const Parameters = { AlarmTopicArn: { Type: 'String', Default: alarmTopicArn } };
    await account.deployTemplate('shop', { ...(await expand()), Parameters }, folder);
    rmSync(folder, { recursive: true });
  }, 600_000);
  afterAll(() => account.close());

  it('dead-letters an invalid message and handles the next, with the rights of its role', async () => {
    const { resources } = await readStackResources('shop', {});
    const { sender } = onAws({ targets: resources.targets });

    for (const [id, body] of ['{}', '{"orderId":"first"}'].entries())
      await sender.send('Orders', [{ id: String(id), groupId: parseGroupId('a'), body }]);
    await vi.waitFor(() => expect(account.readLog()).toContain('{"shipped":"first"}'), patiently);

    const requests = account.listRequests('Orders');
    expect(requests.map(({ action }) => action)).toContain('sqs:SendMessage');
    expect(await account.findRefusedCalls()).toEqual([]);
  });
});

describe('the comparison', () => {
  it('says what to edit after the construct has changed', async () => {
    expect(compare(await expand(), synthesizeWorkerFacts({ maxConcurrency: 7 }))).toEqual([
      `${path}: add to OrdersMapping: ScalingConfig.MaximumConcurrency: 7`,
      `${path}: remove from OrdersMapping: ScalingConfig.MaximumConcurrency: 50`,
    ]);
  });

  it.each([
    [
      'OrdersMapping',
      '"ReportBatchItemFailures"',
      '',
      'add to OrdersMapping: FunctionResponseTypes',
    ],
    ['OrdersRole', '"sqs:DeleteMessage",', '', 'add to OrdersRole: Allow on <OrdersQueue.Arn>'],
    [
      'OrdersRole',
      '"sqs:SendMessage"',
      '["sqs:SendMessage","sqs:*"]',
      'remove from OrdersRole: Allow on <OrdersDeadLetters.Arn>: sqs:*',
    ],
    ['OrdersQueuePolicy', 'Deny', 'Allow', 'add to OrdersQueue: Deny *'],
    [
      'OrdersFunction',
      'OrdersDeadLetters',
      'OrdersQueue',
      'add to OrdersFunction: Environment.Variables.LANEKEEPER_TARGETS',
    ],
    ['DeadLettersAlarm', 'notBreaching', 'ignore', 'add to DeadLettersAlarm: TreatMissingData'],
  ])('notices when %s loses %s', async (id, before, after, edit) => {
    const template: Untyped = structuredClone(await expand());
    template.Resources[id] = JSON.parse(
      JSON.stringify(template.Resources[id]).replace(before, after),
    );

    expect(compare(template)).toContainEqual(expect.stringContaining(edit));
  });
});
