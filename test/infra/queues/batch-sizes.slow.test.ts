import { Stack } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';
import { describe, expect, it } from 'vitest';
import { seconds } from '../../../lib/index.ts';
import {
  createLanekeeper,
  defaultStack,
  defineEmptyJob,
  queueStack,
  synthesizeWorker,
  type TestProps,
  workerStack,
} from '../stacks.ts';

function findBatchSize(template: Template, idPart: string): unknown {
  const mappings = Object.entries(template.findResources('AWS::Lambda::EventSourceMapping'));
  return mappings.find(([id]) => id.includes(idPart))?.[1]['Properties'].BatchSize;
}

describe('the batch size', () => {
  it.each([
    ['a job', 1, defaultStack, 'Jobcopy'],
    ['a consumer', 10, defaultStack, 'Consumeraudit'],
    ['a defineQueue', 10, queueStack, 'Queueorders'],
    ['a QueueFunction', 1, workerStack, 'Orders'],
    [
      'a QueueFunction with a standard queue',
      10,
      () => synthesizeWorker({ fifo: false }),
      'Orders',
    ],
    ['a QueueFunction that sets it', 7, () => synthesizeWorker({ batchSize: 7 }), 'Orders'],
  ])('of %s is %d', (_, size, synthesize, idPart) => {
    expect(findBatchSize(synthesize().template, idPart)).toBe(size);
  });
});

describe('a limit of 80 jobs at once', () => {
  const limit = { name: 'partner', concurrency: 80 };
  const sync = defineEmptyJob('sync', { limit });
  const listWarnings = (props: TestProps) =>
    Stack.of(createLanekeeper({ jobs: [sync], consumers: [], ...props }))
      .node.findAll()
      .flatMap(({ node }) => node.metadata.map(({ data }) => String(data)))
      .filter((text) => text.includes('limitUnreachable'));

  it('gets a warning, because its function runs only 50', () => {
    expect(listWarnings({})).toEqual([
      expect.stringMatching(/allows 80 .* only 50\. Raise maxConcurrency in functions\.sync/),
    ]);
  });

  it.each<[string, TestProps]>([
    ['more invocations', { functions: { sync: { maxConcurrency: 80 } } }],
    ['batches', { functions: { sync: { batchSize: 2 } } }],
    ['a second function', { jobs: [sync, defineEmptyJob('push', { limit })] }],
    ['containers', { jobs: [defineEmptyJob('sync', { limit, runOn: 'container' })] }],
    [
      'a rate in its place',
      { jobs: [defineEmptyJob('sync', { limit: { rate: { count: 5, per: seconds(1) } } })] },
    ],
  ])('gets no warning with %s', (_, props) => {
    expect(listWarnings(props)).toEqual([]);
  });
});
