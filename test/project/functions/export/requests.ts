import type { APIGatewayProxyEventV2WithIAMAuthorizer as ApiEvent, Context } from 'aws-lambda';
import { handler } from '../../../../functions/export/api.ts';

export interface ApiRequest {
  readonly method?: string;
  readonly path?: string;
  /** A string is sent as it is, and any other value as JSON. */
  readonly body?: unknown;
  readonly authorizer?: object | null;
}

export const context = { awsRequestId: 'request-1' } as Context;

export async function sendRequest(request: ApiRequest) {
  const {
    statusCode = 0,
    headers = {},
    body = '',
  } = await handler(createApiEvent(request), context);
  return { status: statusCode, headers, body: JSON.parse(body) };
}

/** Creates an event of an HTTP API with payload version 2.0. */
export function createApiEvent({
  method = 'GET',
  path = '/exports',
  body,
  authorizer = { iam: { userArn: 'arn:aws:iam::123456789012:user/ada' } },
}: ApiRequest): ApiEvent {
  return {
    version: '2.0',
    rawPath: path,
    requestContext: { authorizer, http: { method, path } },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  } as ApiEvent;
}
