import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener, type HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { fatal } from '../../core/failures/failure.ts';
import { checkAccess, createToken, securityHeaders } from './access.ts';
import { loadPageFiles } from './page-files.ts';
import { createApi } from './routes.ts';
import type { ConsoleSource } from './source.ts';

export interface ConsoleServer extends AsyncDisposable {
  /** Contains the secret token. */
  readonly url: string;
}

interface ServerSettings {
  /** @default 0, which selects a free port */
  readonly port?: number;
  /** @default a new random one */
  readonly token?: string;
  /** Routes that share the port with the console. They come first, and must check access themselves. */
  readonly routes?: Hono<{ Bindings: HttpBindings }>;
}

/**
 * Serves the console on the loopback interface: the page at `/<token>/`, and what it calls at `/<token>/api/`.
 *
 * @throws Failure `port-taken`
 */
export async function startConsoleServer(
  source: ConsoleSource,
  settings: ServerSettings = {},
): Promise<ConsoleServer> {
  const { token = createToken(), routes } = settings;
  const server = createServer();
  const port = await listen(server, settings.port ?? 0);

  const app = new Hono<{ Bindings: HttpBindings }>({ strict: false });
  if (routes !== undefined) app.route('/', routes);
  app.use(async (c, next) => {
    for (const [name, value] of Object.entries(securityHeaders)) c.header(name, value);
    const access = checkAccess(c.env.incoming, port, token);
    return access.kind === 'denied' ? c.text(access.reason, access.status) : next();
  });
  app.route('/:token/api', createApi(source));
  app.route('/:token', createPageRoutes());

  // With --config, the user's code runs in this process, so Hono must not replace the global Request and Response.
  server.on('request', getRequestListener(app.fetch, { overrideGlobalObjects: false }));
  return {
    url: `http://127.0.0.1:${port}/${token}/`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function listen(server: Server, port: number): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening').catch(({ message }: Error) => {
    throw fatal(
      'port-taken',
      `could not listen on port ${port} (${message}). Choose another one with --port`,
    );
  });
  return (server.address() as AddressInfo).port;
}

/** A name with a dot is a file. Any other, such as `jobs`, is an address that the page itself understands. */
function createPageRoutes() {
  let files: ReturnType<typeof loadPageFiles> | undefined;
  return new Hono().get('/:name?', async (c) => {
    // The page's links are relative, so they would break below an address such as `jobs/`.
    const { pathname, search } = new URL(c.req.url);
    if (c.req.param('name') && pathname.endsWith('/'))
      return c.redirect(pathname.slice(0, -1) + search);
    files ??= loadPageFiles();
    const name = c.req.param('name') ?? '';
    const file = (await files).get(name.includes('.') ? name : 'index.html');
    return file ? c.body(file.body, 200, { 'content-type': file.contentType }) : c.notFound();
  });
}
