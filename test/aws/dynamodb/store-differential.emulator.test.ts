import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { jobIndexes } from '../../../lib/core/stored/names.ts';
import { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import {
  anyStoreCall,
  performCall,
  skipUnconfirmedRuns,
} from '../../support/contract/store-calls.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';

describe('the memory store and DynamoDB', () => {
  let resources: TestResources;
  beforeAll(async () => {
    resources = await createTestResources();
  });

  it('return the same results and hold the same rows after any sequence of calls', async () => {
    let runs = 0;
    const anyCalls = fc.array(anyStoreCall, { minLength: 1, maxLength: 16, size: 'max' });
    await fc.assert(
      fc.asyncProperty(anyCalls, async (calls) => {
        runs += 1;
        const dynamo = skipUnconfirmedRuns(resources.backend.store);
        const memory = new MemoryStore({
          own: {},
          jobs: { indexes: jobIndexes },
        });
        for (const call of calls)
          expect(await performCall(memory, call, `run-${runs}`)).toEqual(
            await performCall(dynamo, call, `run-${runs}`),
          );
        for (const table of ['own', 'jobs']) {
          const scan = { kind: 'scan', table } as const;
          expect(await performCall(memory, scan, `run-${runs}`)).toEqual(
            await performCall(dynamo, scan, `run-${runs}`),
          );
        }
      }),
      { numRuns: 40 },
    );
  });
});
