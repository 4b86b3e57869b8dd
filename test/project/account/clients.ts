import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { CloudWatchClient } from '@aws-sdk/client-cloudwatch';
import { CloudWatchLogsClient } from '@aws-sdk/client-cloudwatch-logs';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { EventBridgeClient } from '@aws-sdk/client-eventbridge';
import { LambdaClient } from '@aws-sdk/client-lambda';
import { S3Client } from '@aws-sdk/client-s3';
import { SNSClient } from '@aws-sdk/client-sns';
import { SQSClient } from '@aws-sdk/client-sqs';
import { type Credentials, STSClient } from '@aws-sdk/client-sts';

export type Clients = ReturnType<typeof createClients>;

export const isOnEmulator = (): boolean => Boolean(process.env['AWS_ENDPOINT_URL']);

/** @param role - the credentials of an assumed role. Without them, the SDK finds those of the person */
export function createClients(role?: Credentials) {
  const config = {
    maxAttempts: 5,
    // By default a request may hang for ever, and the stack would never be deleted.
    requestHandler: { requestTimeout: 90_000, throwOnRequestTimeout: true },
    ...(role && {
      credentials: {
        accessKeyId: role.AccessKeyId ?? '',
        secretAccessKey: role.SecretAccessKey ?? '',
        sessionToken: role.SessionToken ?? '',
      },
    }),
  };
  return {
    cloudFormation: new CloudFormationClient(config),
    cloudWatch: new CloudWatchClient(config),
    dynamo: new DynamoDBClient(config),
    events: new EventBridgeClient(config),
    lambda: new LambdaClient(config),
    logs: new CloudWatchLogsClient(config),
    s3: new S3Client({ ...config, forcePathStyle: isOnEmulator() }),
    sns: new SNSClient(config),
    sqs: new SQSClient(config),
    sts: new STSClient(config),
  };
}

export const formatError = (error: unknown): string =>
  error instanceof Error ? `${error.name}: ${error.message}` : String(error);

/** Each service has its own words for this. */
export const isDenial = (text: string): boolean =>
  /Access[ -]?Denied|AuthorizationError|not authorized|Forbidden/i.test(text);

export const explainDenial = (text: string): string =>
  `A permission is missing (${text}). Run the test as an administrator.`;
