import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { type ApiRequest, createApiEvent } from '../functions/export/requests.ts';
import { listResources } from './stack.ts';

export interface ApiResponse {
  readonly statusCode: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Invokes the API's function directly, because the emulator has no HTTP API. */
export async function connectToApi(): Promise<(request: ApiRequest) => Promise<ApiResponse>> {
  const functions = await listResources('AWS::Lambda::Function');
  const FunctionName = [...functions].find(([id]) => id.startsWith('Api'))?.[1] ?? '';
  const lambda = new LambdaClient({});
  return async (request) => {
    const { Payload } = await lambda.send(
      new InvokeCommand({ FunctionName, Payload: JSON.stringify(createApiEvent(request)) }),
    );
    return JSON.parse(new TextDecoder().decode(Payload)) as ApiResponse;
  };
}
