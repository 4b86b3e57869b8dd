import { beforeAll, describe } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { isContentionFailure } from '../../lib/core/ports/store.ts';
import { seconds } from '../../lib/index.ts';
import { bucketContract } from '../support/contract/bucket.contract.ts';
import { limitsContract } from '../support/contract/limits.contract.ts';
import { projectionContract } from '../support/contract/projection.contract.ts';
import { queryContract } from '../support/contract/query.contract.ts';
import { randomContract } from '../support/contract/random.contract.ts';
import { storeContract } from '../support/contract/store.contract.ts';
import { endpoint, pauseOnAws } from './support/real-aws.ts';
import { createTestResources, type TestResources } from './support/resources.ts';

/** MiniStack 1.6.4 fails these cases. Without Docker, LocalStack uses it for DynamoDB. */
const miniStackDeviations = [
  'refuses a sum that has more than 38 digits',
  'refuses to append to a number',
];
const deviations: Readonly<Record<string, readonly string[]>> = {
  ministack: miniStackDeviations,
  localstack: process.env['EMULATOR_IN_DOCKER'] ? [] : miniStackDeviations,
};

describe('the adapters of lanekeeper/aws', () => {
  let resources: TestResources;
  beforeAll(async () => {
    resources = await createTestResources();
    // An index is eventually consistent, and the suites query one right after their writes.
    const { store } = resources.backend;
    const query = store.query.bind(store);
    store.query = async function* (table, request) {
      if (request.index !== undefined) await pauseOnAws(seconds(2));
      yield* query(table, request);
    };
    // On AWS, twenty transactions on one row conflict, and some may use up their sends. A caller then tries again.
    const commit = store.commit.bind(store);
    store.commit = (writes, scope) =>
      commit(writes, scope).catch((error) => {
        if (endpoint || !isContentionFailure(error)) throw error;
        return commit(writes, scope);
      });
  });

  storeContract('DynamoDB', async () => ({ store: resources.backend.store, prefix: 'store' }));
  queryContract('DynamoDB', async () => ({ store: resources.backend.store, prefix: 'query' }));
  limitsContract(
    'DynamoDB',
    async () => ({ store: resources.backend.store, prefix: 'limits' }),
    deviations[process.env['TEST_EMULATOR'] ?? ''],
  );
  projectionContract('DynamoDB', async () => ({
    store: resources.backend.store,
    prefix: 'projection',
  }));
  randomContract('a backend on AWS', () => ({
    random: onAws().random,
    pass: () => new Promise((resolve) => setTimeout(resolve, 2)),
  }));
  bucketContract('S3', async () => ({ bucket: resources.backend.bucket, prefix: 'bucket' }));
});
