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
    code: 'lib/core/resources/resources.ts',
    method: 'A test of load would cost more than this one may',
  },
  {
    id: 'long-timeout',
    claim: 'A function that is invoked by events may run for 30 minutes',
    source: 'Lambda developer guide, "Lambda quotas"',
    code: 'lib/core/resources/resources.ts',
    method: 'It would take longer than the whole test',
  },
  {
    id: 'concurrency-above-quota',
    claim:
      "Lambda accepts a `MaximumConcurrency` above the account's quota, so a new account can deploy the defaults",
    source: 'Concluded from the API reference of Lambda, "ScalingConfig", whose range is fixed',
    code: 'lib/infra/queues/lambda-queue.ts',
    method: 'Only an account with a low quota would show it',
  },
  {
    id: 'undelivered-events',
    claim: "SNS moves an event that it can't deliver to the dead-letter queue of the subscription",
    source: 'SNS developer guide, "Amazon SNS dead-letter queues"',
    code: 'lib/infra/queues/consumers.ts',
    method: 'The test has no broken consumer',
  },
  {
    id: 'start-errors',
    claim:
      "A function that can't start counts in Lambda's `Errors`, so `Failing` fires without a metric of ours",
    source: 'Lambda developer guide, "Types of metrics for Lambda functions"',
    code: 'lib/plan/alarms.ts',
    method: 'The test has no broken function',
  },
  {
    id: 'standard-queue-age',
    claim:
      'The age of a standard queue leaves out messages that were received three times, so `Waiting` alone would miss them',
    source: 'SQS developer guide, "Available CloudWatch metrics"',
    code: 'lib/plan/alarms.ts',
    method: 'The stack has only FIFO queues for its handlers',
  },
  {
    id: 'age-without-reader',
    claim:
      'If nobody reads a queue, SQS still reports its age, and no message in flight. So `Waiting` fires for a service without tasks',
    source: 'SQS developer guide, "Available CloudWatch metrics"',
    code: 'lib/plan/alarms.ts',
    method: 'The stack has no containers',
  },
  {
    id: 'moved-alarm',
    claim:
      'CloudFormation creates an alarm that moves to a nested stack before it deletes the old one, so their names must differ',
    source: 'CloudFormation user guide, "Understand update behaviors of stack resources"',
    code: 'lib/infra/monitoring/alarms.ts',
    method: 'It takes more than 30 jobs',
  },
  {
    id: 'unknown-message-id',
    claim: "Lambda repeats the whole batch if a handler reports an id that the batch doesn't have",
    source: 'Lambda developer guide, "Handling errors for an SQS event source"',
    code: 'lib/batch/fifo-handler.ts',
    method: 'Only a hand-written event lacks its ids',
  },
  {
    id: 'kafka-retries',
    claim:
      'For Kafka, Lambda retries every record that `streamHandler` lists, in order and before newer records of its partition',
    source:
      'Lambda developer guide, "Configuring error handling controls for Kafka event sources". The order is our guess',
    code: 'lib/batch/streams/stream-handler.ts',
    method: 'The stack has no Kafka cluster',
  },
  {
    id: 'stream-bisecting',
    claim:
      'For other streams, Lambda resumes at the oldest listed record. Bisecting isolates a failing record although the handler does not throw',
    source:
      'Lambda developer guide, "Configuring partial batch response with Kinesis Data Streams and Lambda". That the record ends up alone is our guess',
    code: 'lib/batch/streams/stream-handler.ts',
    method: 'The stack has no `streamHandler`',
  },
  {
    id: 'dead-letter-age',
    claim:
      "A standard queue's message keeps its age in the dead-letter queue, which therefore needs the longer retention",
    source: 'SQS developer guide, "Using dead-letter queues"',
    code: 'lib/core/resources/queue-rules.ts',
    method: 'It would take days',
  },
  {
    id: 'cancel-speed',
    claim: 'With 256 MB, a function cancels about 60 children a second',
    source: 'Estimated from the time in memory, and the share of a CPU that Lambda gives',
    code: 'lib/plan/built-ins.ts',
    method: 'A test of load would cost more than this one may',
  },
  {
    id: 'encrypted-variables',
    claim:
      "If a caller can't use the KMS key of a function's variables, Lambda describes the function with an error in their place",
    source: 'API reference of Lambda, "EnvironmentResponse"',
    code: 'lib/tools/doctor/check-functions.ts',
    method: 'No function of the stack has a key of its own',
  },
  {
    id: 'shortened-names',
    claim:
      "CloudFormation shortens long stack names in resource names as the operator's policy expects",
    source: 'Concluded from the longest name that each service allows',
    code: 'docs/reference/resources.md',
    method: "The test doesn't use the operator's policy",
  },
  {
    id: 'fifo-queue-names',
    claim:
      "CloudFormation shortens a FIFO queue's generated name to fit 80 characters, including `.fifo`",
    source: 'Concluded from the API reference of SQS, "CreateQueue", which allows no longer name',
    code: 'lib/infra/queues/queue-pair.ts',
    method: "The test doesn't try the longest names of a stack and a queue",
  },
  {
    id: 'other-setups',
    claim:
      'The grants suffice for an `encryptionKey`, a VPC, an ECS task and the relay of PostgreSQL',
    source: 'The guides of KMS, Lambda and ECS',
    code: 'lib/infra/access/grants.ts',
    method: 'The stack has none of them',
  },
];

export const ofRds: readonly Assumption[] = [
  {
    id: 'rds-tls',
    claim: 'RDS for PostgreSQL 15 and later accepts only TLS by default',
    source: 'RDS user guide, "Using SSL with a PostgreSQL DB instance"',
    code: 'functions/orders/db.ts',
    method: 'The stack has no database',
  },
  {
    id: 'rds-certificates',
    claim:
      'A function that connects directly to RDS needs `NODE_EXTRA_CA_CERTS=/var/runtime/ca-cert.pem`',
    source: 'Lambda developer guide, "Building Lambda functions with Node.js"',
    code: 'functions/orders/db.ts',
    method: 'The stack has no database',
  },
  {
    id: 'proxy-certificates',
    claim: 'RDS Proxy has a certificate from ACM, which Node.js trusts without a setting',
    source: 'RDS user guide, "RDS Proxy concepts and terminology"',
    code: 'infra/orders-stack.ts',
    method: 'The stack has no database',
  },
  {
    id: 'rds-rotation',
    claim:
      'A password that RDS manages changes every 7 days, and the secret may have the old one for about a minute',
    source:
      'RDS user guide, "Password management with Secrets Manager", and Secrets Manager user guide, "Managed rotation"',
    code: 'functions/orders/db.ts',
    method: 'The stack has no database',
  },
  {
    id: 'rds-refused-login',
    claim:
      'RDS and its proxy refuse an old password with the code 28000 or 28P01, after which lanekeeper connects anew',
    source: 'PostgreSQL\'s manual, "Error codes", which says nothing about the proxy',
    code: 'lib/postgres/database.ts',
    method: 'The stack has no database',
  },
];
