import { once } from 'node:events';
import { existsSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { serve } from '@hono/node-server';
import { serveStatic } from '@hono/node-server/serve-static';
import { Hono } from 'hono';

export const siteFolder = 'docs/site/.vitepress/dist';

/** Serves the built site on a free port of the loopback address. */
export async function serveSite(): Promise<{ readonly url: string; close(): void }> {
  if (!existsSync(siteFolder)) throw new Error('The site is not built. Run "npm run docs -- site"');
  const { fetch } = new Hono().use(serveStatic({ root: siteFolder }));
  const server = serve({ fetch, hostname: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}/`, close: () => server.close() };
}
