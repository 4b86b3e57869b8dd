import {
  CreateEventSourceMappingCommand,
  CreateFunctionCommand,
  LambdaClient,
} from '@aws-sdk/client-lambda';
import { uniqueName } from './queues.ts';

/** Lets a new function without code read a queue. */
export async function createMapping(EventSourceArn: string) {
  const lambda = new LambdaClient({});
  const FunctionName = uniqueName();
  const emptyZip = Buffer.from('UEsFBgAAAAAAAAAAAAAAAAAAAAAAAA==', 'base64');
  await lambda.send(
    new CreateFunctionCommand({
      FunctionName,
      Runtime: 'nodejs22.x',
      Handler: 'index.handler',
      Role: 'arn:aws:iam::000000000000:role/none',
      Code: { ZipFile: emptyZip },
    }),
  );
  return lambda.send(new CreateEventSourceMappingCommand({ FunctionName, EventSourceArn }));
}
