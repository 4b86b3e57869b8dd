// An account on its own MiniStack, whose CloudFormation deploys synthesized templates.

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import {
  CloudFormationClient,
  CreateStackCommand,
  type CreateStackCommandInput,
  DescribeStacksCommand,
  paginateListStackResources,
} from '@aws-sdk/client-cloudformation';
import {
  EventBridgeClient,
  ListRulesCommand,
  ListTargetsByRuleCommand,
} from '@aws-sdk/client-eventbridge';
import {
  GetFunctionConfigurationCommand,
  InvokeCommand,
  LambdaClient,
} from '@aws-sdk/client-lambda';
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { SetTopicAttributesCommand, SNSClient } from '@aws-sdk/client-sns';
import { App, type Stack } from 'aws-cdk-lib';
import { expect, vi } from 'vitest';
import type { Emulator } from '../../../scripts/emulators/emulator.ts';
import { startMiniStack } from '../../../scripts/emulators/ministack.ts';
import { createZip } from '../../aws/support/zip.ts';
import { env } from '../../infra/company-stacks.ts';
import { formatValue } from '../../infra/permissions.ts';
import { withoutStackTraces } from '../../infra/stacks.ts';
import {
  type AccessRequest,
  findRefused,
  removeDuplicates,
  type Statement,
  toRoleArn,
} from '../aws-rules/iam.ts';
import { type SdkCall, toAccessRequests } from './sdk-calls.ts';

interface DeployedFunction {
  readonly functionName: string;
  readonly variables: Readonly<Record<string, string>>;
  /** The ARN of its role. */
  readonly principal: string;
  readonly statements: readonly Statement[];
}

const assetBucket = `cdk-hnb659fds-assets-${env.account}-${env.region}`;

/** The parts of `cdk bootstrap` that a template refers to. */
const bootstrapResources = {
  Assets: { Type: 'AWS::S3::Bucket', Properties: { BucketName: assetBucket } },
  Version: {
    Type: 'AWS::SSM::Parameter',
    Properties: { Name: '/cdk-bootstrap/hnb659fds/version', Type: 'String', Value: '30' },
  },
};

export const patiently = { timeout: 240_000, interval: 250 };

/** `LanekeeperJobcopyFunction1A2B3C4D` becomes `Jobcopy`. */
const shortenFunctionId = (Ref: string): string => formatValue({ Ref }).replace(/Function$/, '');

export class Account {
  readonly folder = mkdtempSync(join(tmpdir(), 'lanekeeper-account-'));
  readonly stacks: Stack[] = [];
  /** By file name, including those of nested stacks. */
  readonly templates: Record<string, string> = {};
  /** By their shortened ids. */
  readonly functions = new Map<string, DeployedFunction>();
  /** The names that CloudFormation has chosen, by logical id. */
  readonly physicalIds = new Map<string, string>();
  #emulator: Emulator | undefined;

  /** Starts the emulator, and directs the SDK of this process to it. */
  async open(): Promise<void> {
    const recorder = join(import.meta.dirname, 'record-calls.ts');
    const script = `#!/bin/sh\nexport CALLS_FILE="${this.folder}/calls"\nexec "${process.execPath}" --import "${recorder}" "$@" 2>>"${this.folder}/log"\n`;
    writeFileSync(join(this.folder, 'node'), script, { mode: 0o755 });
    vi.stubEnv('PATH', `${this.folder}${delimiter}${process.env['PATH']}`);
    this.#emulator = await startMiniStack().finally(vi.unstubAllEnvs);

    vi.stubEnv('AWS_ENDPOINT_URL', this.#emulator.endpoint);
    // MiniStack takes a key of 12 digits as the account.
    vi.stubEnv('AWS_ACCESS_KEY_ID', env.account);
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
    vi.stubEnv('AWS_REGION', env.region);
    await this.create('Bootstrap', bootstrapResources);
  }

  get endpoint(): string {
    if (this.#emulator === undefined) throw new Error('the account is not open');
    return this.#emulator.endpoint;
  }

  async close(): Promise<void> {
    vi.unstubAllEnvs();
    await this.#emulator?.stop();
    rmSync(this.folder, { recursive: true });
  }

  /** Creates an app that bundles its functions, and stops at an error of CDK's validation. */
  createApp(context: Record<string, unknown> = {}): App {
    const outdir = mkdtempSync(join(this.folder, 'cdk.out-'));
    const flags = { '@aws-cdk/core:validateAgainstDefaultRules': true };
    return new App({
      outdir,
      context: { ...flags, ...withoutStackTraces, ...context },
      stackTraces: false,
      treeMetadata: false,
    });
  }

  /** Creates resources that exist before a test's stack does. */
  create(StackName: string, Resources: object): Promise<void> {
    return this.#createStack({ StackName, TemplateBody: JSON.stringify({ Resources }) });
  }

  /** Uploads a stack's assets and creates it, as `cdk deploy` does. */
  async deploy(stack: Stack, zip = zipFolder): Promise<void> {
    const { directory } = (stack.node.root as App).synth();
    const { files } = JSON.parse(
      readFileSync(join(directory, `${stack.artifactId}.assets.json`), 'utf8'),
    );
    let TemplateURL = '';
    for (const [hash, { source }] of Object.entries<{ source: { path: string } }>(files)) {
      const path = join(directory, source.path);
      const isTemplate = path.endsWith('.json');
      const Key = `${hash}.${isTemplate ? 'json' : 'zip'}`;
      const Body = isTemplate ? removeMetricMath(readFileSync(path, 'utf8')) : zip(path);
      const url = await upload(Key, Body);
      if (isTemplate) this.templates[source.path] = readFileSync(path, 'utf8');
      if (source.path === stack.templateFile) TemplateURL = url;
    }
    this.stacks.push(stack);
    await this.#createStack({ StackName: stack.stackName, TemplateURL });
  }

  /** Reads a deployed function and its role into `functions`. */
  async addFunction(id: string, functionName: string): Promise<void> {
    this.functions.set(id, await readFunction(functionName));
  }

  /** Invokes the functions of all rules that have a schedule. */
  async runSchedules(): Promise<void> {
    const client = new EventBridgeClient();
    const { Rules = [] } = await client.send(new ListRulesCommand());
    for (const { Name } of Rules.filter((rule) => rule.ScheduleExpression)) {
      const { Targets = [] } = await client.send(new ListTargetsByRuleCommand({ Rule: Name }));
      for (const { Arn = '', Input } of Targets)
        if (Arn.includes(':lambda:')) await this.invoke(Arn, Input);
    }
  }

  /** Invokes a function by its id or ARN. */
  async invoke(id: string, Payload = '{}'): Promise<void> {
    const FunctionName = this.functions.get(id)?.functionName ?? id;
    const response = await new LambdaClient().send(new InvokeCommand({ FunctionName, Payload }));
    if (response.FunctionError)
      throw new Error(`${id} failed: ${response.Payload?.transformToString()}`);
  }

  /** Returns the lines that all functions have printed. */
  readLog(): readonly string[] {
    return readFileSync(join(this.folder, 'log'), 'utf8').split('\n');
  }

  /** Returns what IAM would have been asked for the calls of a function. */
  listRequests(id: string): readonly AccessRequest[] {
    const start = `{"functionName":"${this.functions.get(id)?.functionName}"`;
    // A function may still be writing the last line.
    const lines = readFileSync(join(this.folder, 'calls'), 'utf8').split('\n').slice(0, -1);
    const calls = lines.filter((line) => line.startsWith(start));
    return removeDuplicates(calls.flatMap((line) => toAccessRequests(JSON.parse(line) as SdkCall)));
  }

  /** Returns the calls of all functions that their roles refuse. The emulator itself enforces no permissions. */
  async findRefusedCalls(): Promise<readonly object[]> {
    const trials = [...this.functions].map(([id, role]) => ({
      ...role,
      id,
      requests: this.listRequests(id),
    }));
    const refused = await findRefused(trials);
    return trials.flatMap(
      ({ id }, index) => refused[index]?.map((request) => ({ id, ...request })) ?? [],
    );
  }

  /** Returns for each request the ids of the functions whose roles allow it. */
  async listAllowed(requests: readonly AccessRequest[]): Promise<readonly string[][]> {
    const refused = await findRefused(
      [...this.functions.values()].map((role) => ({ ...role, requests })),
    );
    const ids = [...this.functions.keys()];
    return requests.map((request) => ids.filter((_, index) => !refused[index]?.includes(request)));
  }

  async #createStack(input: CreateStackCommandInput & { StackName: string }): Promise<void> {
    const client = new CloudFormationClient();
    await client.send(
      new CreateStackCommand({
        ...input,
        Capabilities: ['CAPABILITY_NAMED_IAM'],
        DisableRollback: true,
      }),
    );
    const stack = await vi.waitUntil(async () => {
      const { Stacks } = await client.send(new DescribeStacksCommand(input));
      return Stacks?.find(({ StackStatus }) => StackStatus !== 'CREATE_IN_PROGRESS');
    }, patiently);
    expect(stack.StackStatus, stack.StackStatusReason).toBe('CREATE_COMPLETE');

    for await (const { type, id, name } of listResources(input.StackName)) {
      this.physicalIds.set(id, name);
      if (type === 'AWS::Lambda::Function') await this.addFunction(shortenFunctionId(id), name);
      if (type === 'AWS::SNS::Topic' && name.endsWith('.fifo')) await makeTopicFifo(name);
    }
  }
}

/** Returns the asset's URL. */
async function upload(Key: string, Body: string | Buffer): Promise<string> {
  const command = new PutObjectCommand({ Bucket: assetBucket, Key, Body });
  await new S3Client({ forcePathStyle: true }).send(command);
  return `${process.env['AWS_ENDPOINT_URL']}/${assetBucket}/${Key}`;
}

/** MiniStack refuses alarms with metric math, so they get a plain metric. Nothing else in a template is changed. */
function removeMetricMath(template: string): string {
  const plain = {
    Metrics: undefined,
    Namespace: 'test',
    MetricName: 'none',
    Statistic: 'Sum',
    Period: 300,
  };
  return JSON.stringify(JSON.parse(template), (_, value) =>
    value?.Metrics ? { ...value, ...plain } : value,
  );
}

function zipFolder(folder: string): Buffer {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(join(folder, name)).isFile());
  return createZip(new Map(files.map((name) => [name, readFileSync(join(folder, name))])));
}

async function* listResources(
  StackName: string,
): AsyncIterable<Record<'type' | 'id' | 'name', string>> {
  const client = new CloudFormationClient();
  for await (const page of paginateListStackResources({ client }, { StackName }))
    for (const summary of page.StackResourceSummaries ?? []) {
      const {
        ResourceType: type = '',
        LogicalResourceId: id = '',
        PhysicalResourceId: name = '',
      } = summary;
      if (type === 'AWS::CloudFormation::Stack') yield* listResources(name);
      else yield { type, id, name };
    }
}

/** MiniStack's CloudFormation ignores the property `FifoTopic`. */
async function makeTopicFifo(TopicArn: string): Promise<void> {
  const attribute = { AttributeName: 'FifoTopic', AttributeValue: 'true' };
  await new SNSClient().send(new SetTopicAttributesCommand({ TopicArn, ...attribute }));
}

async function readFunction(functionName: string): Promise<DeployedFunction> {
  const { Role = '', Environment } = await new LambdaClient().send(
    new GetFunctionConfigurationCommand({ FunctionName: functionName }),
  );
  const roleName = Role.replace(/.*\//, '');
  const role = { principal: toRoleArn(roleName), statements: await readStatements(roleName) };
  return { functionName, variables: Environment?.Variables ?? {}, ...role };
}

/** Reads the inline and managed policies of a role, in which CloudFormation has filled in the real names. */
async function readStatements(RoleName: string): Promise<Statement[]> {
  const documents: string[] = [];
  for (const PolicyName of await callIam('ListRolePolicies', { RoleName }, 'member'))
    documents.push(...(await callIam('GetRolePolicy', { RoleName, PolicyName }, 'PolicyDocument')));
  for (const PolicyArn of await callIam('ListAttachedRolePolicies', { RoleName }, 'PolicyArn'))
    documents.push(
      ...(await callIam('GetPolicyVersion', { PolicyArn, VersionId: 'v1' }, 'Document')),
    );
  return documents.flatMap((text) => JSON.parse(decodeURIComponent(text)).Statement);
}

/** Returns the texts of one element of the response. */
async function callIam(Action: string, input: Record<string, string>, element: string) {
  const xml = await post('iam', new URLSearchParams({ Action, ...input }));
  return xml.match(new RegExp(`(?<=<${element}>)[^<]+`, 'g')) ?? [];
}

export async function readParameter(Name: string): Promise<string> {
  const json = await post('ssm', JSON.stringify({ Name }), {
    'x-amz-target': 'AmazonSSM.GetParameter',
  });
  return JSON.parse(json).Parameter.Value;
}

/** MiniStack checks no signature, so these few reads need no further client of the SDK. */
async function post(
  service: string,
  body: string | URLSearchParams,
  headers = {},
): Promise<string> {
  const authorization = `AWS4-HMAC-SHA256 Credential=${env.account}/20260101/${env.region}/${service}/aws4_request`;
  const request = { method: 'POST', body, headers: { ...headers, authorization } };
  const response = await fetch(process.env['AWS_ENDPOINT_URL'] ?? '', request);
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}
