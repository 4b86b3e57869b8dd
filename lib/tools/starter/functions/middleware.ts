import middy from '@middy/core';
import type { Definition } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';

export default (definition: Definition) =>
  middy(createHandler(definition)).before(({ event }) => {
    console.log(`messages in this batch: ${event.Records.length}`);
  });
