import type { Assumption } from './assumption.ts';
import { contracts } from './checks/contracts.ts';
import { functions } from './checks/functions.ts';
import { jobs } from './checks/jobs.ts';
import { monitoring } from './checks/monitoring.ts';
import { permissions } from './checks/permissions.ts';
import { queues } from './checks/queues.ts';
import { removals } from './checks/removals.ts';
import { roles } from './checks/roles.ts';
import { tenants } from './checks/tenants.ts';
import { transactions } from './checks/transactions.ts';
import { ofAlarms, ofDeployments, ofLimits, ofMessages, ofRds } from './checks/unchecked.ts';

/** main.ts checks this one itself, because all others need the stack. */
export const deployment: Assumption = {
  id: 'deployment',
  claim: 'CloudFormation accepts the stack that the `Lanekeeper` construct builds',
  source: 'cfn-lint, and the emulators',
  code: 'lib/infra/lanekeeper.ts',
  method: 'Runs `cdk deploy`',
};

interface Section {
  readonly title: string;
  /** The paragraph above the list. It must make sense to a reader who has skipped the rest of the page. */
  readonly introduction: string;
  readonly items: readonly Assumption[];
}

/** The sections of docs/contributing/aws-assumptions.md. */
export const sections: readonly Section[] = [
  {
    title: 'The stack and its functions',
    introduction:
      '`npm run test:aws` checks these assumptions by deploying lanekeeper to a temporary stack in your account.',
    items: [deployment, ...removals, ...functions],
  },
  {
    title: 'Basic behaviour of each service',
    introduction:
      "Most of our tests replace the AWS services with in-memory versions, so we assume that the real services behave like those versions. `npm run test:aws` checks this by running our contract tests, which describe each service's behaviour, against the real services.",
    items: contracts,
  },
  {
    title: 'DynamoDB transactions',
    introduction:
      'lanekeeper saves changes that belong together in one DynamoDB transaction, and several processes may write to the same rows at the same time. `npm run test:aws` checks that transactions behave as follows.',
    items: transactions,
  },
  {
    title: 'Permissions',
    introduction:
      "lanekeeper gives each function a narrow IAM role, but the emulators on which we test don't enforce permissions. `npm run test:aws` therefore checks that the real policies allow and deny what we expect.",
    items: [...permissions, ...roles],
  },
  {
    title: 'Queues',
    introduction:
      'To retry messages without losing their order, lanekeeper relies on these details of how SQS and Lambda deliver the messages of a FIFO queue. `npm run test:aws` checks each of them.',
    items: queues,
  },
  {
    title: 'Jobs',
    introduction:
      '`npm run test:aws` runs real jobs on a temporary stack, to check that DynamoDB, SQS and Lambda work together as follows.',
    items: [...jobs, ...tenants],
  },
  {
    title: 'Metrics and alarms',
    introduction:
      "lanekeeper's functions write their metrics as log lines, and its CloudWatch alarms watch those metrics. `npm run test:aws` checks each step from the log line to the alarm's notification.",
    items: monitoring,
  },
  {
    title: 'Unchecked assumptions about messages and streams',
    introduction:
      "These assumptions describe what AWS does with a message or a stream record that fails. `npm run test:aws` doesn't check them.",
    items: ofMessages,
  },
  {
    title: 'Unchecked assumptions about time and throughput',
    introduction:
      "`npm run test:aws` doesn't check these assumptions, because a check would take too long or need an expensive load test.",
    items: ofLimits,
  },
  {
    title: 'Unchecked assumptions about alarms',
    introduction:
      "Some of [lanekeeper's alarms](../reference/alarms.md) rely on metrics that AWS reports. `npm run test:aws` doesn't check the following cases, because they need a broken function, a handler on a standard queue, a container or hours of waiting.",
    items: ofAlarms,
  },
  {
    title: 'Unchecked assumptions about deployments and permissions',
    introduction:
      '`npm run test:aws`, which tests lanekeeper in a real account, has no dedicated check for these assumptions.',
    items: ofDeployments,
  },
  {
    title: 'Unchecked assumptions about RDS',
    introduction:
      "These assumptions matter if you use lanekeeper with PostgreSQL on Amazon RDS. `npm run test:aws` doesn't check them, because the stack that it deploys has no database.",
    items: ofRds,
  },
];

export const assumptions: readonly Assumption[] = sections.flatMap(({ items }) => items);
