import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export interface TestServer extends AsyncDisposable {
  readonly url: string;
}

export interface StubResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Starts an endpoint for responses that no emulator gives. `requests` collects the bodies that it receives. */
export async function startStubEndpoint(
  respond: (body: string, request: IncomingMessage) => StubResponse,
) {
  const requests: string[] = [];
  const server = await startServer(async (request, response) => {
    const requestBody = await text(request);
    requests.push(requestBody);
    const { status = 200, headers = {}, body } = respond(requestBody, request);
    response.writeHead(status, headers).end(body);
  });
  return { ...server, requests };
}

/** Starts an HTTP server on a free port of the loopback interface. */
export async function startServer(listener: RequestListener): Promise<TestServer> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
