import assert from 'node:assert/strict';
import {
  QueryCommand,
  type TransactWriteItem,
  TransactWriteItemsCommand,
} from '@aws-sdk/client-dynamodb';
import { DeleteObjectCommand, GetObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { GetQueueAttributesCommand } from '@aws-sdk/client-sqs';
import { AssumeRoleCommand } from '@aws-sdk/client-sts';
import { listIndex, tables, targets } from '../../../../lib/core/stored/names.ts';
import { mebibyte, multipartSize } from '../../../aws/support/fixtures.ts';
import { task } from '../app/definitions.ts';
import type { Assumption } from '../assumption.ts';
import { type Clients, createClients, formatError, isDenial } from '../clients.ts';
import { type Context, submitGroup, waitForSuccess } from '../context.ts';

const hash = '0'.repeat(32);
const fineGrained =
  'DynamoDB developer guide, "Using IAM policy conditions for fine-grained access control"';

export const permissions: readonly Assumption[] = [
  {
    id: 'leading-keys',
    claim:
      "A worker's role is limited to its own rows by `LeadingKeys`, the IAM condition on a row's partition key. IAM allows a transaction that touches only those rows, and denies a transaction that includes any other row of the table",
    source: `${fineGrained}, which doesn't say how the keys of a transaction are checked`,
    code: 'lib/plan/access/job-access.ts',
    method: "Sends transactions with a worker's role",
    async check(context) {
      const { dynamo } = await assumeWorkerRole(context);
      // No such row exists, so an allowed transaction is cancelled and changes nothing.
      const locate = (pk: string) => ({
        TableName: context.resources.tables[tables.jobs],
        Key: { pk: { S: pk }, sk: { S: 'probe' } },
        ConditionExpression: 'attribute_exists(pk)',
      });
      const update = (pk: string) => ({
        Update: { ...locate(pk), UpdateExpression: 'REMOVE probe' },
      });
      const [own, foreign, semaphore] = [
        `job#task-${hash}`,
        `job#child-${hash}`,
        `group#task#${hash}`,
      ];
      const send = (...TransactItems: TransactWriteItem[]) =>
        dynamo.send(new TransactWriteItemsCommand({ TransactItems }));
      return expectAccess({
        allowed: {
          'updating its job and deleting a row of a semaphore': () =>
            send(update(own), { Delete: locate(semaphore) }),
          'checking both': () =>
            send({ ConditionCheck: locate(own) }, { ConditionCheck: locate(semaphore) }),
        },
        denied: {
          'updating its job and then one with another name': () =>
            send(update(own), update(foreign)),
          'updating a job with another name and then its job': () =>
            send(update(foreign), update(own)),
          'deleting its job': () => send({ Delete: locate(own) }),
        },
      });
    },
  },
  {
    id: 'index-keys',
    claim:
      'When a function queries an index, IAM compares `LeadingKeys` with the partition key of the index instead of that of the table',
    source: `Concluded from the ${fineGrained}`,
    code: 'lib/plan/access/statements.ts',
    method: "Lists two different jobs with a worker's role",
    async check(context) {
      const { dynamo } = await assumeWorkerRole(context);
      const list = (name: string) =>
        dynamo.send(
          new QueryCommand({
            TableName: context.resources.tables[tables.jobs],
            IndexName: listIndex.index,
            KeyConditionExpression: `${listIndex.key.pk} = :key`,
            ExpressionAttributeValues: { ':key': { S: `${name}#0` } },
          }),
        );
      return expectAccess({
        allowed: { 'listing its own jobs': () => list('task') },
        denied: { 'listing jobs with another name': () => list('child') },
      });
    },
  },
  {
    id: 'shared-queue-policy',
    claim:
      'A queue and its dead-letter queue can share one queue policy, in which each statement applies only to the queue that it names',
    source: 'CloudFormation reference of AWS::SQS::QueuePolicy, which takes several queues',
    code: 'lib/infra/queues/queue-pair.ts',
    method: 'Reads both with a role that the policy admits to one',
    async check(context) {
      const { sqs } = await assumeWorkerRole(context);
      const read = (QueueUrl: string | undefined) =>
        sqs.send(new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['QueueArn'] }));
      return expectAccess({
        allowed: { 'reading the dead-letter queue': () => read(context.outputs.DeadLettersUrl) },
        denied: {
          'reading its source': () => read(context.resources.targets[targets.queue('orders')]),
        },
      });
    },
  },
  {
    id: 'bucket-policy',
    claim:
      "The policy of lanekeeper's S3 bucket prevents a job's result files from being overwritten or deleted. A worker that reads a missing object is told that it is missing, instead of being denied access",
    source: 'S3 user guide, "Enforce conditional writes", and the API reference of GetObject',
    code: 'lib/infra/storage/storage.ts',
    method: "Writes and reads with a worker's role, and deletes with yours",
    async check(context) {
      const { s3 } = await assumeWorkerRole(context);
      const locate = (name: string) => ({
        Bucket: context.resources.bucket,
        Key: `results/task-${hash}/${name}`,
      });
      const put = { ...locate('probe'), Body: 'probe' };
      const remove = (Key: string) =>
        context.clients.s3.send(new DeleteObjectCommand({ ...locate(''), Key }));
      // If the person may delete nothing at all, the denial below would prove nothing.
      await remove('probe');
      return expectAccess({
        allowed: {
          'a conditional put': () => s3.send(new PutObjectCommand({ ...put, IfNoneMatch: '*' })),
          'reading a missing object': () => s3.send(new GetObjectCommand(locate('missing'))),
        },
        denied: {
          'a plain put': () => s3.send(new PutObjectCommand(put)),
          'deleting a result': () => remove(put.Key),
        },
      });
    },
  },
  {
    id: 'multipart-upload',
    claim:
      "The bucket's policy requires uploads of result files to be conditional. It still allows the parts of a multipart upload, although they carry no condition",
    source: 'S3 user guide, "Enforce conditional writes"',
    code: 'lib/infra/storage/storage.ts',
    method: `A job writes ${multipartSize} MiB, and the test downloads them from a signed URL`,
    async check(context) {
      const [key = ''] = await submitGroup(context, task, 'upload', ['upload']);
      const { file } = await waitForSuccess(context, task, key);
      assert.ok(file, 'The job has no file.');
      const response = await fetch(await file.url(), { signal: context.signal });
      const { byteLength } = await response.arrayBuffer();
      const observed = `The download has the status ${response.status} and ${byteLength} bytes.`;
      assert.equal(byteLength, multipartSize * mebibyte, observed);
      return observed;
    },
  },
];

async function assumeWorkerRole({ clients, outputs, name }: Context): Promise<Clients> {
  const { Credentials } = await clients.sts.send(
    new AssumeRoleCommand({ RoleArn: outputs.WorkerRole, RoleSessionName: name }),
  );
  if (Credentials === undefined) throw new Error('STS returned no credentials.');
  return createClients(Credentials);
}

type Requests = Readonly<Record<string, () => Promise<unknown>>>;

async function expectAccess(expected: Record<'allowed' | 'denied', Requests>): Promise<string> {
  const right: string[] = [];
  const wrong: string[] = [];
  for (const [verdict, requests] of Object.entries(expected))
    for (const [what, send] of Object.entries(requests)) {
      const answer = await send().then(() => 'allowed', toVerdict);
      (answer === verdict ? right : wrong).push(`${what} is ${answer}`);
    }
  assert.ok(wrong.length === 0, `Wrong: ${wrong.join(', ')}.`);
  return `As expected, ${right.join(', ')}.`;
}

/** A failed condition and a missing object show that the request got past IAM. */
function toVerdict(error: unknown): 'allowed' | 'denied' {
  const text = formatError(error);
  if (isDenial(text)) return 'denied';
  if (/ConditionalCheckFailed|^NoSuchKey/.test(text)) return 'allowed';
  throw error;
}
