import { expect, it } from 'vitest';
import { toVisibilityEntries } from '../../../lib/aws/sqs/sqs-client.ts';
import { seconds } from '../../../lib/index.ts';
import { RequestBatcher } from '../../../lib/worker/request-batcher.ts';

it.each([
  ['https://sqs.eu-west-1.amazonaws.com/123456789012/localstack.fifo', [10, 20, 30]],
  ['http://127.0.0.1:4566/000000000000/orders.fifo', [10, 10, 30]],
  ['http://sqs.us-east-1.localhost.localstack.cloud:4566/123456789012/orders.fifo', [10, 10, 30]],
])('staggers the delays of a group only on AWS: %s', (url, expected) => {
  const changes = ['ada', 'ada', 'bob'].map((groupId, index) => ({
    groupId,
    receiptHandle: `${index}`,
    timeout: seconds(10 * (index + 1)),
  }));

  expect(toVisibilityEntries(url, changes).map((entry) => entry.VisibilityTimeout)).toEqual(
    expected,
  );
});

it('keeps the delays of a group in one request of a busy worker', async () => {
  const requests: string[] = [];
  const batcher = new RequestBatcher<string>({
    async send(groups) {
      requests.push(groups.join(''));
      return groups.map(() => 'done');
    },
    findGroup: (group) => group,
    onError() {},
    async waitBeforeRetry() {},
  });

  await Promise.all([...'aaaabbbbcccdddddddee'].map((group) => batcher.add(group, () => false)));

  expect(requests).toEqual(['aaaabbbb', 'cccddddddd', 'ee']);
});
