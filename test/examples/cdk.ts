import { aws_sns as sns } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { greet } from '../../examples/jobs.ts';
import {
  Lanekeeper,
  type LanekeeperProps,
  QueueFunction,
  type QueueFunctionProps,
} from '../../lib/infra/index.ts';
import { createFunction } from '../../lib/infra/node-function.ts';
import { createStack, entry, memoize, toTemplate } from '../infra/stacks.ts';
import { type Fact, listFacts } from './facts.ts';
import { alarmTopicArn } from './project.ts';

/** The stack that the Terraform example must equal. */
export const cdkFacts = memoize(() => synthesizeFacts());

export function synthesizeFacts(props: Partial<LanekeeperProps> = {}): Fact[] {
  const stack = createStack('shop');
  const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', {
    jobs: [{ job: greet, entry }],
    consumers: { audit: { entry } },
    alarmTopic: sns.Topic.fromTopicArn(stack, 'OnCall', alarmTopicArn),
    dashboard: false,
    ...props,
  });
  lanekeeper.grantSubmit(createFunction(new Construct(stack, 'Submit'), { entry }));
  return listCdkFacts(toTemplate(stack).toJSON());
}

/** The stack that the SAM example must equal. */
export function synthesizeWorkerFacts(props: Partial<QueueFunctionProps> = {}): Fact[] {
  const stack = createStack('shop');
  const alarmTopic = sns.Topic.fromTopicArn(stack, 'OnCall', alarmTopicArn);
  new QueueFunction(stack, 'Orders', { entry, alarmTopic, ...props });
  return listCdkFacts(toTemplate(stack).toJSON());
}

export function listCdkFacts(template: object): Fact[] {
  return listFacts(
    JSON.parse(
      JSON.stringify(template).replace(/(?<=")(\w+)[0-9A-F]{8}(?=")/g, (_, path) => toSamId(path)),
    ),
  );
}

function toSamId(path: string): string {
  return path
    .replace(/^Lanekeeper|Worker|Messages(?=Queue|DeadLetters)|Function(?=Logs|Role)/g, '')
    .replace(/^(?:Job|Consumer)(?:lanekeeper)?(\w)/, (_, letter) => letter.toUpperCase())
    .replace(/^(Table|Alarm)s(\w+)/, '$2$1')
    .replace(/^OrdersAlarms(\w+)/, '$1Alarm')
    .replace(/^Events$/, 'EventsTopic')
    .replace(/^CanaryEvents$/, 'CanaryTopic')
    .replace(/^WakeUps$/, 'WakeUpsQueue');
}
