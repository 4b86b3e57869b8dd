import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { type AddressInfo, connect, type Server, type Socket } from 'node:net';
import type { Certificate } from '../../../bench/cold/certificate.ts';

export type ProxyMode = 'open' | 'closed' | 'silent' | 'password';

/** Starts a proxy, a stub of AWS with TLS and one without. `seen` says which way each request has come. */
export async function startHttpsProxy(certificate: Certificate, mode: ProxyMode = 'open') {
  const seen = { routes: [] as string[], tunnels: 0 };
  const tunnelPorts = new Set<number | undefined>();
  const answer: http.RequestListener = (request, response) => {
    seen.routes.push(tunnelPorts.has(request.socket.remotePort) ? 'proxy' : 'direct');
    const body = request.method === 'PUT' ? '' : JSON.stringify({ roleCredentials });
    request.resume().on('end', () => response.writeHead(200, { etag: '"1"' }).end(body));
  };
  const aws = https.createServer(certificate, answer);
  const emulator = http.createServer(answer);
  const proxy = http.createServer((_, response) => response.writeHead(502).end());
  proxy.on('connect', ({ headers }, socket) => {
    seen.tunnels++;
    if (mode === 'silent') return;
    const hasPassword = headers['proxy-authorization'] === `Basic ${btoa('ada:secret')}`;
    if (mode === 'closed' || (mode === 'password' && !hasPassword))
      return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    const upstream = connect(getPort(aws), '127.0.0.1', () => {
      tunnelPorts.add(upstream.localPort);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      upstream.pipe(socket).pipe(upstream);
    }).on('error', () => {});
  });
  const stop = await listen([aws, emulator, proxy]);
  return {
    seen,
    proxyUrl: `http://${mode === 'password' ? 'ada:secret@' : ''}127.0.0.1:${getPort(proxy)}`,
    awsUrl: `https://127.0.0.1:${getPort(aws)}`,
    emulatorUrl: `http://127.0.0.1:${getPort(emulator)}`,
    [Symbol.dispose]: stop,
  };
}

/** Returns a function that stops the servers. */
async function listen(servers: readonly Server[]): Promise<() => void> {
  const sockets: Socket[] = [];
  for (const server of servers) {
    server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
    await once(server.listen(0, '127.0.0.1'), 'listening');
  }
  return () => {
    for (const socket of sockets) socket.destroy();
    for (const server of servers) server.close();
  };
}

const getPort = (server: Server) => (server.address() as AddressInfo).port;

/** The answer of SSO. The other clients ignore it. */
const roleCredentials = {
  accessKeyId: 'test',
  secretAccessKey: 'test',
  sessionToken: 'test',
  expiration: Date.parse('2099-01-01'),
};
