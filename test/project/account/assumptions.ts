import type { Assumption } from './assumption.ts';
import { contracts } from './checks/contracts.ts';
import { functions } from './checks/functions.ts';
import { jobs } from './checks/jobs.ts';
import { monitoring } from './checks/monitoring.ts';
import { permissions } from './checks/permissions.ts';
import { queues } from './checks/queues.ts';
import { roles } from './checks/roles.ts';
import { transactions } from './checks/transactions.ts';
import { ofRds, unchecked } from './checks/unchecked.ts';

/** main.ts checks this one itself, because all others need the stack. */
export const deployment: Assumption = {
  id: 'deployment',
  claim: 'CloudFormation accepts the stack that the construct builds',
  source: 'cfn-lint, and the emulators',
  code: 'lib/infra/lanekeeper.ts',
  method: 'Runs `cdk deploy`',
};

/** By the headings of docs/contributing/aws-assumptions.md. */
export const sections: Readonly<Record<string, readonly Assumption[]>> = {
  'The stack and its functions': [deployment, ...functions],
  'The contract suites': contracts,
  Transactions: transactions,
  Permissions: [...permissions, ...roles],
  Queues: queues,
  Jobs: jobs,
  'Metrics and alarms': monitoring,
  'Without a check': unchecked,
  'RDS, without a check': ofRds,
};

export const assumptions: readonly Assumption[] = Object.values(sections).flat();
