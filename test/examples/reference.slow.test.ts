import * as v from 'valibot';
import { expect, it } from 'vitest';
import { days, defineJob } from '../../lib/index.ts';
import type { LanekeeperProps } from '../../lib/infra/index.ts';
import { entry, statefulWorkerStack, workerStack } from '../infra/stacks.ts';
import { cdkFacts, listCdkFacts, synthesizeFacts } from './cdk.ts';
import { type Fact, subtractFacts } from './facts.ts';

const introduction = `# The template, setting by setting

<!-- Generated from the CDK template by \`npm run docs:template\`. -->

To deploy lanekeeper with another tool, you need each mapping, filter, right and variable that the constructs set. This page
lists them for a stack named \`shop\` with the job \`greet\`, the consumer \`audit\` and a function that submits jobs.
[The Terraform example](../guides/deploy-without-cdk.md) builds the same stack.

Settings have CloudFormation's names. \`<JobsTable.Arn>\` is an attribute of a resource. \`<JobsTable>\` is what \`Ref\` returns: the
URL of a queue, the ARN of a topic, the id of a mapping, and otherwise the name. Leave all other settings at CloudFormation's
defaults. [AWS resources](resources.md) explains the variables, and names each function's handler.`;

/** A subject belongs to the last section that matches. */
const sections: readonly (readonly [title: string, subjects: RegExp])[] = [
  ['Tables, bucket and topic', /./],
  ['A job', /^Greet/],
  ['A consumer', /^Audit/],
  ['Code that submits jobs', /^Submit/],
  ['The relay', /^Relay/],
  ['The sweeper', /^Sweeper/],
  ['The doctor', /^Doctor/],
  ['The timer', /^Timer|^WakeUps/],
  ['The canary', /^Canary/],
  ['Alarms', /Alarm$/],
  ['The output for the command line', /^Outputs$/],
];

const greet = { name: 'greet', input: v.null(), retention: days(30), run: async () => {} };
const schedules = { nightly: { cron: '0 2 * * *', timeZone: 'UTC', input: () => null } };

const options: Readonly<Record<string, Partial<LanekeeperProps>>> = {
  'With schedules': {
    jobs: [{ job: defineJob({ ...greet, schedules }), entry }],
    functions: { schedules: { entry } },
  },
  'With a group and a limit': {
    jobs: [{ job: defineJob({ ...greet, group: () => 'all', limit: { concurrency: 3 } }), entry }],
  },
  'With a consumer that reads jobs': { consumers: { audit: { entry, readsJobs: true } } },
  'With an event bus': {
    eventBus: { eventBusArn: 'arn:aws:events:us-east-1:123456789012:event-bus/default' },
  },
};

it('docs/reference/template.md is up to date, or else run "npm run docs:template"', async () => {
  const findSection = ({ subject }: Fact) =>
    sections.findLast(([, subjects]) => subjects.test(subject))?.[0];
  const queueHandler = listCdkFacts(workerStack().template.toJSON());
  const blocks = [
    introduction,
    ...sections.flatMap(([title]) => [
      `## ${title}`,
      ...formatTables(cdkFacts().filter((fact) => findSection(fact) === title)),
    ]),
    ...Object.entries(options).flatMap(([title, props]) =>
      formatChanges(title, cdkFacts(), synthesizeFacts(props)),
    ),
    '## A queue handler',
    'A `fifoHandler` needs none of the above. This is a `QueueFunction` named `Orders`, in a stack named `Test`.',
    ...formatTables(queueHandler),
    ...formatChanges(
      'A queue handler with message state',
      queueHandler,
      listCdkFacts(statefulWorkerStack().template.toJSON()),
    ),
  ];

  await expect(`${blocks.join('\n\n')}\n`).toMatchFileSnapshot('../../docs/reference/template.md');
});

function formatChanges(title: string, before: readonly Fact[], after: readonly Fact[]): string[] {
  const removed = formatTables(subtractFacts(before, after));
  return [
    `## ${title}`,
    'Add:',
    ...formatTables(subtractFacts(after, before)),
    ...(removed.length > 0 ? ['Remove:', ...removed] : []),
  ];
}

function formatTables(facts: readonly Fact[]): string[] {
  return groupFacts(facts, 'subject').map(([subject, ownFacts]) => {
    const rows = groupFacts(ownFacts, 'name').map(
      ([name, values]) =>
        `| \`${name}\` | ${values.map(({ value }) => `\`${value}\``).join(', ')} |`,
    );
    return [`| ${subject} | Value or actions |`, '|---|---|', ...rows].join('\n');
  });
}

function groupFacts(facts: readonly Fact[], field: keyof Fact): [string, Fact[]][] {
  const keys = new Set(facts.map((fact) => fact[field]));
  return [...keys].map((key) => [key, facts.filter((fact) => fact[field] === key)]);
}
