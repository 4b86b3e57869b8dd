import { request } from 'node:http';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, defineQueue } from '../../../lib/index.ts';
import { type ConsoleServer, startConsoleServer } from '../../../lib/tools/console/server.ts';
import { readJobData } from '../../../lib/tools/operations/jobs/data.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { post as postAsPage, serveOnManualClock } from './browser/open-console.ts';

const order = defineJob({ name: 'order', input: v.object({ shop: v.string() }), async run() {} });

describe('the console server', () => {
  const { local, store, dev } = startLocalSource({ jobs: [order] });
  let server: ConsoleServer;
  let url: URL;
  beforeAll(async () => {
    server = await startConsoleServer(dev);
    url = new URL(server.url);
  });
  afterAll(async () => {
    await server[Symbol.asyncDispose]();
    await local[Symbol.asyncDispose]();
  });

  const post = (
    path: string,
    body: string | ReadableStream,
    headers: Readonly<Record<string, string>> = {},
  ) =>
    fetch(`${url}api/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', origin: url.origin, ...headers },
      body,
      duplex: 'half',
    });

  it('puts a new random token into its URL at every start', async () => {
    await using other = await startConsoleServer(dev);

    expect(server.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/[\w-]{22}\/$/);
    expect(new URL(other.url).pathname).not.toBe(url.pathname);
  });

  it('fails to start on a port that is in use', async () => {
    const start = startConsoleServer(dev, { port: Number(url.port) });

    await expect(start).rejects.toMatchObject({ code: 'port-taken' });
  });

  it('listens only on the loopback address', async () => {
    const externalAddress = Object.values(networkInterfaces())
      .flat()
      .find((info) => info?.family === 'IPv4' && !info.internal)?.address;
    const isReachable = await new Promise<boolean>((resolve) => {
      const socket = connect({ host: externalAddress ?? '127.0.0.2', port: Number(url.port) });
      socket.on('connect', () => resolve(true));
      socket.on('error', () => resolve(false));
    });

    expect(isReachable).toBe(false);
  });

  it('denies requests without the token, and requests for another host', async () => {
    const withoutToken = await fetch(`${url.origin}/`);
    const headers = { host: `evil.example:${url.port}` };
    const otherHostStatus = await new Promise<number | undefined>((resolve, reject) =>
      request(url, { headers }, ({ statusCode }) => resolve(statusCode))
        .on('error', reject)
        .end(),
    );

    expect([withoutToken.status, otherHostStatus]).toEqual([403, 421]);
    expect(await withoutToken.text()).toContain('Open the URL that lanekeeper printed');
  });

  it('allows only its own scripts and styles, and no inline ones', async () => {
    const page = await fetch(url);
    const policy = page.headers.get('content-security-policy');

    expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
    expect(policy).not.toContain('unsafe');
    expect(await page.text()).not.toMatch(/<script(?![^>]*\bsrc=)|<style|\son\w+=|\sstyle=/);
  });

  it.each(['', 'api/overview', 'api/job', 'missing.js', '/'])(
    'sends the security headers for "%s"',
    async (path) => {
      const { headers, body } = await fetch(new URL(path, url));
      await body?.cancel();

      expect(headers.get('cache-control')).toBe('no-store');
      expect(headers.get('cross-origin-resource-policy')).toBe('same-origin');
    },
  );

  it('serves the files of the page and no others', async () => {
    const names = ['main.css', 'main.js', 'jobs', 'logo.svg', '../server.ts', 'tsconfig.json'];
    const responses = await Promise.all(
      names.map((name) => fetch(`${url}${encodeURIComponent(name)}`)),
    );

    expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 200, 404, 404]);
  });

  it('accepts a body that is sent in chunks', async () => {
    const body = JSON.stringify({ name: 'order', key: 'a', input: '{"shop":"Quito"}' });

    const response = await post('previews/job/submit', new Blob([body]).stream());

    expect(await response.json()).toMatchObject({ isPossible: true });
  });

  it('performs no action for a GET, another origin or an HTML form', async () => {
    const body = JSON.stringify({ name: 'order', key: 'a', input: '{"shop":"Quito"}' });
    const get = await fetch(`${url}api/actions/job/submit?${encodeURIComponent(body)}`);
    const otherOrigin = await post('actions/job/submit', body, { origin: 'http://127.0.0.1:1' });
    const form = await post('actions/job/submit', body, { 'content-type': 'text/plain' });

    expect([get.status, otherOrigin.status, form.status]).toEqual([404, 403, 415]);
    expect(store.rawRows('jobs')).toEqual([]);
  });

  it.each([
    ['actions/job/retry', '{"job":"a","fly":true}', '"fly" is not known here'],
    ['actions/job/retry', 'invalid JSON', 'is not JSON'],
    ['actions/job/cancel', '{"job":"a","seen":{}}', '"seen.generation" is required'],
  ])('explains why it refuses %s %s', async (path, body, message) => {
    const response = await post(path, body);

    expect(await response.json()).toMatchObject({
      error: { message: expect.stringContaining(message) },
    });
  });

  it('refuses a deeply nested input before it stores anything', async () => {
    const deep = '['.repeat(20_000) + ']'.repeat(20_000);
    const input = `{"shop":"Quito","more":${deep}}`;

    const response = await post(
      'actions/job/submit',
      JSON.stringify({ name: 'order', key: 'a', input }),
    );

    expect(await response.json()).toHaveProperty('error');
    expect(store.rawRows('jobs')).toEqual([]);
  });
});

describe('what only the console of lanekeeper dev can do', () => {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    async run(job) {
      const file = await job.writeFile('a.html', '<script></script>', { contentType: 'text/html' });
      return job.complete({ file });
    },
  });

  async function start(kind: Source['kind']) {
    const received: string[] = [];
    const orders = defineQueue({
      name: 'orders',
      parse: String,
      handle: async ({ body }) => void received.push(body),
    });
    const { local, source } = startLocalSource({ jobs: [report], queues: [orders] });
    await local.jobs.submit(report, { key: 'a', input: null });
    await local.runUntilIdle();
    const { files } = await readJobData(source, createJobId('report', 'a'));
    const server = await serveOnManualClock({
      getSource: () => ({ ...source, kind }),
      canWrite: true,
    });
    onTestFinished(async () => {
      await server[Symbol.asyncDispose]();
      await local[Symbol.asyncDispose]();
    });
    return {
      download: (key = files[0]?.key ?? '') =>
        fetch(`${server.url}api/dev/file?${new URLSearchParams({ key })}`),
      send: (message: object) =>
        postAsPage(server.url, 'actions/queue/send', {
          queue: 'orders',
          group: 'A',
          body: 'a',
          ...message,
        }),
      async listReceived() {
        await local.runUntilIdle();
        return received;
      },
    };
  }

  it('serves a file of HTML so that a browser can only save it', async () => {
    const response = await (await start('dev')).download();

    expect(await response.text()).toBe('<script></script>');
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'content-type': 'application/octet-stream',
      'content-disposition': expect.stringMatching(/^attachment; filename\*=/),
      'x-content-type-options': 'nosniff',
      'content-security-policy': expect.stringContaining("default-src 'none'"),
    });
  });

  it('fails the download of a deleted file, instead of saving an error as the file', async () => {
    expect((await (await start('dev')).download('results/gone')).status).toBe(404);
  });

  it('sends the same body twice, and explains an empty body or group', async () => {
    const { send, listReceived } = await start('dev');

    const answers = [];
    for (const message of [{}, {}, { body: '' }, { group: '' }])
      answers.push(await (await send(message)).json());

    expect(answers).toMatchObject([
      { kind: 'done' },
      { kind: 'done' },
      { error: { message: expect.stringMatching(/body|empty/) } },
      { error: { message: expect.stringMatching(/group/i) } },
    ]);
    expect(await listReceived()).toEqual(['a', 'a']);
  });

  it('sends a message to a deployment with --write too, but serves none of its files', async () => {
    const { send, download, listReceived } = await start('deployment');

    expect([(await send({})).status, (await download()).status]).toEqual([200, 404]);
    expect(await listReceived()).toEqual(['a']);
  });
});
