import { beforeAll, describe } from 'vitest';
import { seconds } from '../../../lib/index.ts';
import { StreamSource } from '../../../lib/tools/dev/emulator/stream-source.ts';
import { streamContract } from '../../support/contract/stream.contract.ts';
import { endpoint, pauseOnAws } from '../support/real-aws.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';
import { readAllRecords } from '../support/stream-records.ts';

describe('the adapters of lanekeeper/aws', () => {
  let resources: TestResources;
  let source: StreamSource;
  beforeAll(async () => {
    resources = await createTestResources();
    source = new StreamSource(endpoint, resources.settings.tables?.['jobs'] ?? '');
    return () => source.close();
  });

  streamContract('DynamoDB Streams', async () => ({
    store: resources.backend.store,
    prefix: 'stream',
    records: async (pk) => {
      await pauseOnAws(seconds(10));
      const records = await readAllRecords(source);
      return records.filter(({ dynamodb }) => dynamodb?.Keys?.['pk']?.S === pk);
    },
  }));
});
