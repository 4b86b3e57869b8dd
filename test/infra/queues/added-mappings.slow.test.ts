import { Stack, aws_sqs as sqs } from 'aws-cdk-lib';
import { SqsEventSource } from 'aws-cdk-lib/aws-lambda-event-sources';
import { describe, expect, it } from 'vitest';
import { defineQueue } from '../../../lib/index.ts';
import { QueueFunction } from '../../../lib/infra/index.ts';
import { createLanekeeper, createStack, entry, toTemplate } from '../stacks.ts';

const reporting = { reportBatchItemFailures: true };
const defineEmptyQueue = (name: string) => defineQueue({ name, parse: String, async handle() {} });
const importQueue = (stack: Stack, name: string) =>
  sqs.Queue.fromQueueArn(stack, name, `arn:aws:sqs:eu-west-1:123456789012:${name}.fifo`);

describe('an event source that is added to the function of a definition', () => {
  const queues = [defineEmptyQueue('orders')];

  it.each(['orders', 'copy', 'audit'])('is refused if it is not the queue of %s', (name) => {
    const stack = createStack();
    const source = new SqsEventSource(importQueue(stack, 'old'), reporting);

    createLanekeeper({ queues }, stack).function(name).addEventSource(source);

    expect(() => toTemplate(stack)).toThrow(
      /old.* adds a second event source.* add a defineQueue with a new name/,
    );
  });

  it('can become the queue of a new definition, as the error advises', () => {
    const stack = createStack();
    const old = { queue: importQueue(stack, 'old'), deadLetterQueue: importQueue(stack, 'dead') };

    createLanekeeper({ queues: [...queues, defineEmptyQueue('old')], functions: { old } }, stack);

    toTemplate(stack).hasResourceProperties('AWS::Lambda::EventSourceMapping', {
      EventSourceArn: old.queue.queueArn,
      FunctionResponseTypes: ['ReportBatchItemFailures'],
    });
  });

  it.each([
    ['its stack', 0],
    ['a nested stack', 30],
  ])('may be its own queue, for an alias in %s, if it reports failures', (_, length) => {
    const more = Array.from({ length }, (_, index) => defineEmptyQueue(`more-${index}`));
    const synthesize = (settings: object) => {
      const lanekeeper = createLanekeeper({ queues: [...queues, ...more] });
      const source = new SqsEventSource(lanekeeper.queue('orders'), settings);
      lanekeeper.function('orders').addAlias('live').addEventSource(source);
      toTemplate(Stack.of(lanekeeper));
    };

    expect(() => synthesize(reporting)).not.toThrow();
    expect(() => synthesize({})).toThrow('reportBatchItemFailures: true');
  });
});

it('a QueueFunction may read a second queue, if that mapping reports failures', () => {
  const synthesize = (settings: object) => {
    const stack = createStack();
    const source = new SqsEventSource(importQueue(stack, 'old'), settings);
    new QueueFunction(stack, 'Orders', { entry }).function.addEventSource(source);
    toTemplate(stack);
  };

  expect(() => synthesize(reporting)).not.toThrow();
  expect(() => synthesize({})).toThrow('Lambda would delete the messages that fail');
});
