// Runs the page's own test on LocalStack. test/project/packed runs it on MiniStack, in a reader's project.

import * as sqs from '@aws-sdk/client-sqs';
import middy from '@middy/core';
import { afterAll, describe, vi } from 'vitest';
import * as worker from '../../../lib/worker/index.ts';
import { loadExample } from '../docs/examples.ts';

describe('the handler of "Your first handler"', () => {
  afterAll(() => {
    vi.unstubAllGlobals();
  });

  loadExample('ship-orders.test.mts', {
    edits: [['./ship-orders.mjs', './ship-orders.mts']],
    packages: { '@aws-sdk/client-sqs': sqs, '@middy/core': middy, 'lanekeeper/worker': worker },
  });
});
