import middy from '@middy/core';
import type { Definition } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';

// lanekeeper stops before the timeout by itself, and middy's timer would hold up the clock of a test.
export default (definition: Definition) =>
  middy(createHandler(definition), { timeoutEarlyInMillis: 0 }).before(({ event }) => {
    // Never throw here for a single record, which holds up the whole batch. Check it in `schema` or `handle`.
    console.log(`messages in this batch: ${event.Records.length}`);
  });
