import { aws_s3 as s3 } from 'aws-cdk-lib';
import { AwsSolutionsChecks } from 'cdk-nag';
import { describe, expect, it } from 'vitest';
import {
  createStack,
  customStack,
  defaultStack,
  queueStack,
  temporaryStack,
  workerStack,
} from './stacks.ts';

describe('the AWS Solutions rules of cdk-nag', () => {
  it.each([
    ['the default stack', defaultStack],
    ['a stack that deletes its data', temporaryStack],
    ['a stack with an encryption key, tracing and other options', customStack],
    ['a stack without jobs', queueStack],
    ['a QueueFunction', workerStack],
  ])('find nothing unacknowledged in %s', (_, getStack) => {
    expect(new AwsSolutionsChecks().validateScope(getStack().stack).violations).toEqual([]);
  });

  it('do find an unprotected bucket', () => {
    const stack = createStack();
    new s3.Bucket(stack, 'Bucket');

    expect(new AwsSolutionsChecks().validateScope(stack).violations).not.toEqual([]);
  });
});
