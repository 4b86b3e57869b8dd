import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { SNSClient } from '@aws-sdk/client-sns';
import { SQSClient } from '@aws-sdk/client-sqs';

interface SdkClient {
  send(command: { readonly input: object }, ...rest: readonly unknown[]): Promise<object>;
}

interface SdkCall {
  /** For example `PutItem`. */
  readonly operation: string;
  readonly input: object;
}

/** Routes all AWS calls of this process through `interceptor`. It patches the SDK, so it treats all contestants alike. */
export function interceptSdkCalls(
  interceptor: (call: SdkCall, send: () => Promise<object>) => Promise<object>,
): void {
  for (const { prototype } of [DynamoDBClient, SNSClient, SQSClient]) {
    const client = prototype as unknown as SdkClient;
    const { send } = client;
    client.send = function (this: SdkClient, command, ...rest) {
      const operation = command.constructor.name.replace(/Command$/, '');
      const call = { operation, input: command.input };
      return interceptor(call, () => send.call(this, command, ...rest));
    };
  }
}
