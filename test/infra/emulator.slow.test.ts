import { RemovalPolicy, Stack, aws_sns as sns } from 'aws-cdk-lib';
import { Annotations, Match } from 'aws-cdk-lib/assertions';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { adaptBundling } from '../../lib/infra/emulator.ts';
import { formatValue } from './permissions.ts';
import {
  createLanekeeper,
  createStack,
  defineEmptyJob,
  synthesizeWorker,
  toTemplate,
} from './stacks.ts';

function setVariables(emulator: string, endpoint = 'http://127.0.0.1:4566'): void {
  vi.stubEnv('LANEKEEPER_EMULATOR', emulator);
  vi.stubEnv('AWS_ENDPOINT_URL', endpoint);
}

function expectInfo(stack: Stack, text: string): void {
  Annotations.fromStack(stack).hasInfo('*', Match.stringLikeRegexp(text));
}

afterEach(() => vi.unstubAllEnvs());

describe('a stack for an emulator', () => {
  it.each([
    ['ministack', 'Delete'],
    ['localstack', 'Retain'],
  ])('leaves out what %s lacks, and says so', (emulator, bucketPolicy) => {
    setVariables(emulator);
    const stack = createStack();
    const alarmTopic = new sns.Topic(stack, 'OnCall');

    createLanekeeper({ removalPolicy: RemovalPolicy.DESTROY, alarmTopic, dashboard: true }, stack);

    const template = toTemplate(stack);
    template.resourceCountIs('AWS::CloudWatch::Alarm', 0);
    template.resourceCountIs('AWS::CloudWatch::Dashboard', 0);
    template.resourceCountIs('Custom::S3AutoDeleteObjects', 0);
    template.hasResource('AWS::S3::Bucket', { DeletionPolicy: bucketPolicy });
    expectInfo(stack, `Built for ${emulator}, without monitoring`);
  });

  it.each([
    ['ministack', /^\w+FunctionLogs$/],
    ['localstack', /^\/aws\/lambda\/\w+Function$/],
  ])('names the log group to which %s writes', (emulator, name) => {
    setVariables(emulator);

    const [output] = Object.values(synthesizeWorker({}).template.findOutputs('*'));

    const { logGroups } = JSON.parse(formatValue(output?.['Value']));
    expect(Object.values(logGroups)).toEqual([expect.stringMatching(name)]);
  });

  it('has no alarms for a QueueFunction either', () => {
    setVariables('ministack');

    synthesizeWorker({}).template.resourceCountIs('AWS::CloudWatch::Alarm', 0);
  });

  it('needs no custom resource on LocalStack for the names of eleven jobs', () => {
    setVariables('localstack');
    const jobs = Array.from({ length: 11 }, (_, i) => defineEmptyJob(`job-${i}`));

    const stack = Stack.of(createLanekeeper({ jobs, consumers: [] }));

    toTemplate(stack).resourceCountIs('Custom::LanekeeperSettings', 0);
  });

  it("bundles the AWS SDK, but not the user's other external packages", () => {
    setVariables('ministack');

    const { externalModules } = adaptBundling({ externalModules: ['@aws-sdk/*', 'sharp'] });

    expect(externalModules).toEqual(['sharp']);
  });

  it('is refused if it would go to AWS', () => {
    setVariables('ministack', '');

    expect(() => createLanekeeper()).toThrow(/but AWS_ENDPOINT_URL is not set/);
  });

  it("has a rule by which CloudFormation refuses it outside the emulator's account", () => {
    setVariables('localstack');

    const { Rules } = toTemplate(Stack.of(createLanekeeper())).toJSON();

    expect(JSON.stringify(Rules)).toContain('[{"Ref":"AWS::AccountId"},"000000000000"]');
  });

  it('is refused for an unknown emulator', () => {
    setVariables('true');

    expect(() => createLanekeeper()).toThrow('must be localstack or ministack, got "true"');
  });

  it('stays as it is on AWS if only the endpoint is set, and names the variable', () => {
    setVariables('');

    const lanekeeper = createLanekeeper();

    const stack = Stack.of(lanekeeper);
    toTemplate(stack);
    expect(lanekeeper.alarms).not.toEqual([]);
    expectInfo(stack, 'set LANEKEEPER_EMULATOR');
  });
});
