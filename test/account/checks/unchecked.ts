import type { Assumption } from '../assumption.ts';

export const unchecked: readonly Assumption[] = [
  {
    id: 'time-to-live',
    claim: 'DynamoDB deletes a row only after its `ttl`, and not if that was removed in time',
    source: 'DynamoDB developer guide, "Using time to live"',
    code: 'lib/jobs/maintenance/retention.ts',
    method: 'A deletion can take days. The doctor checks the setting',
  },
  {
    id: 'throughput',
    claim:
      'A partition takes 1,000 write units a second, and a FIFO queue looks at its first 120,000 messages',
    source: 'The quotas of DynamoDB and SQS',
    code: 'lib/core/resources.ts',
    method: 'A test of load would cost more than this one may',
  },
  {
    id: 'long-timeout',
    claim: 'A function that is invoked by events may run for 30 minutes',
    source: 'Changelog of the AWS SDK for Go, service/lambda 1.118.0',
    code: 'lib/core/resources.ts',
    method: 'It would take longer than the whole test',
  },
  {
    id: 'undelivered-events',
    claim: "SNS moves an event that it can't deliver to the dead-letter queue of the subscription",
    source: 'SNS developer guide, "Amazon SNS dead-letter queues"',
    code: 'lib/infra/queues/consumers.ts',
    method: 'The test has no broken consumer',
  },
  {
    id: 'other-setups',
    claim: 'The grants suffice for an `encryptionKey`, a VPC and an ECS task',
    source: 'The guides of KMS, Lambda and ECS',
    code: 'lib/infra/access/grants.ts',
    method: 'The stack has none of them',
  },
];
