import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { onTestFinished } from 'vitest';
import { type ConsoleServer, startConsoleServer } from '../../../../lib/tools/console/server.ts';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';

/** Serves a source until the current test ends. The test can delay its answers, and stop or restart it. */
export async function serveUnreliably(source: ConsoleSource) {
  let held: { readonly path: RegExp; readonly released: Promise<void> } | undefined;
  const routes = new Hono<{ Bindings: HttpBindings }>().use(async (c, next) => {
    c.env.incoming.socket.unref();
    await next();
    if (held?.path.test(c.req.path)) await held.released;
  });
  let server: ConsoleServer | undefined = await startConsoleServer(source, { routes });
  const { url } = server;
  async function exit(): Promise<void> {
    await server?.[Symbol.asyncDispose]();
    server = undefined;
  }
  onTestFinished(exit);
  return {
    url,
    /** The server does the work of these requests, but answers only when the returned function is called. */
    hang(path = /./): () => void {
      const { promise, resolve } = Promise.withResolvers<void>();
      held = { path, released: promise };
      return resolve;
    },
    exit,
    /** The new server has the same port, but another token. */
    async restart(): Promise<void> {
      await exit();
      server = await startConsoleServer(source, { routes, port: Number(new URL(url).port) });
    },
  };
}
