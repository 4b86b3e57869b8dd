/**
 * The backend on AWS: DynamoDB, S3, SQS, SNS and EventBridge.
 * @module lanekeeper/aws
 */

export { createHandler } from './create-handler.ts';
export { type BackoffSettings, exponentialBackoff } from './exponential-backoff.ts';
export { onAws } from './on-aws.ts';
export type { AwsSettings } from './settings.ts';
export { transactItems } from './transact-items.ts';
