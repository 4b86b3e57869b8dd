import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { startConsoleServer } from '../../../../lib/tools/console/server.ts';
import type { ConsoleSource } from '../../../../lib/tools/console/source.ts';

/** These flags cut the browser off from the internet, because the page must work without it. */
const offlineFlags = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/**
 * Launches one browser for the test file. Returns a function that opens a tab until the current test ends.
 *
 * The test fails if the page throws an error, or the browser logs an error or a warning. A failed test prints what the page showed.
 */
export function useBrowser({
  expectedErrors,
}: {
  expectedErrors?: RegExp;
} = {}): (options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser;
  beforeAll(async () => {
    const executablePath = process.env['CHROMIUM'] ?? '';
    browser = await chromium.launch({ executablePath, args: offlineFlags });
  });
  afterAll(() => browser.close());

  return async (options) => {
    const page = await browser.newPage({ viewport: { width: 1360, height: 860 }, ...options });
    page.setDefaultTimeout(90_000);
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) errors.push(message.text());
    });
    onTestFinished(async ({ task }) => {
      const seen = errors.filter((text) => !expectedErrors?.test(text));
      if (task.result?.state === 'fail')
        process.stdout.write(`${await page.locator('body').ariaSnapshot()}\n`);
      await page.close();
      expect(seen).toEqual([]);
    });
    return page;
  };
}

/** Serves a source until the current test ends, and returns its URL. Call it before you open the tab, which then closes first. */
export async function serve(source: ConsoleSource): Promise<string> {
  const server = await serveOnManualClock(source);
  onTestFinished(async () => server[Symbol.asyncDispose]());
  return server.url;
}

/** A manual clock stands still while a handler may be waiting for an open socket. So this server hides those of the page. */
export function serveOnManualClock(source: ConsoleSource) {
  const routes = new Hono<{ Bindings: HttpBindings }>().use((c, next) => {
    c.env.incoming.socket.unref();
    return next();
  });
  return startConsoleServer(source, { routes });
}

/** Posts to the console's server as its page does. */
export function post(url: string, path: string, body: object): Promise<Response> {
  const headers = { 'content-type': 'application/json', origin: new URL(url).origin };
  return fetch(`${url}api/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
}
