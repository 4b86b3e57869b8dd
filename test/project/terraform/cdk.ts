import { aws_sns as sns } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { mapValues } from '../../../lib/core/values/json.ts';
import { Lanekeeper } from '../../../lib/infra/index.ts';
import { createFunction } from '../../../lib/infra/lambda/node-function.ts';
import { readProject } from '../../../lib/plan/config/read-project.ts';
import { createStack, entry, toTemplate } from '../../infra/stacks.ts';
import { type Fact, listFacts, type Resource } from './facts.ts';
import { alarmTopicArn } from './project.ts';

/** The stack that the Terraform example must equal. Its functions are not bundled, so any entry will do. */
export function synthesizeFacts(config: string): Fact[] {
  const stack = createStack('shop');
  const project = readProject(config);
  const entries = mapValues(project.entries, () => entry);
  const schedulesEntry = project.schedulesEntry && entry;
  const props = {
    alarmTopic: sns.Topic.fromTopicArn(stack, 'OnCall', alarmTopicArn),
    dashboard: false,
    functions: {
      export: { environment: { DATASETS_FOLDER: 'datasets' } },
      payout: { environment: { PARTNER_URL: 'https://partner.example' } },
    },
  };
  const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', props, {
    ...project,
    entries,
    schedulesEntry,
  });
  const api = createFunction(new Construct(stack, 'Api'), { entry });
  lanekeeper.grantSubmit(api);
  if (project.postgres) lanekeeper.grantWake(api);
  const template = toTemplate(stack).toJSON();
  const shared = Object.entries<Resource>(template['Resources']).filter(
    ([, resource]) => !protectsRemovedData(resource),
  );
  return listCdkFacts({ ...template, Resources: Object.fromEntries(shared) });
}

/** Terraform needs no table guards and no `Unread` alarms, because it refuses to remove a table or a queue. */
function protectsRemovedData({ Type, Properties }: Resource): boolean {
  const isRetainedAlarm = Type === 'AWS::CloudWatch::Alarm' && Properties.AlarmName === undefined;
  return isRetainedAlarm || Type === 'AWS::SSM::Parameter';
}

function listCdkFacts(template: object): Fact[] {
  return listFacts(
    JSON.parse(
      JSON.stringify(template).replace(/(?<=")(\w+)[0-9A-F]{8}(?=")/g, (_, path) =>
        shortenId(path),
      ),
    ),
  );
}

/** Returns the id that terraform-plan.ts gives the same resource. */
function shortenId(path: string): string {
  return path
    .replace(/^Lanekeeper|Worker|Messages(?=Queue|DeadLetters)|Function(?=Logs|Role)/g, '')
    .replace(/^(?:Job|Consumer|Queue)(?:lanekeeper)?(\w)/, (_, letter) => letter.toUpperCase())
    .replace(
      /^Table(?!s[A-Z])(\w)(\w+)/,
      (_, letter, rest) => `${letter.toUpperCase()}${rest}Table`,
    )
    .replace(/^Tables(\w+)/, '$1Table')
    .replace(/^Relaypostgres/, 'Postgres')
    .replace(/^PostgresSchedule$/, 'PostgresRule')
    .replace(/^Events$/, 'EventsTopic')
    .replace(/^(WakeUps|DueSchedules)$/, '$1Queue');
}
