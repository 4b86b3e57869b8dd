import { Agent } from 'node:https';
import { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createClientConfig } from '../../lib/aws/clients.ts';
import { createProxyAgent } from '../../lib/aws/proxy.ts';

const realVersion = process.versions.node;
const setNodeVersion = (value: string) =>
  Object.defineProperty(process.versions, 'node', { value });

describe('LANEKEEPER_USE_PROXY', () => {
  beforeEach(() => {
    vi.stubEnv('LANEKEEPER_USE_PROXY', '1');
    vi.stubEnv('https_proxy', undefined);
    vi.stubEnv('HTTPS_PROXY', 'http://proxy.example:3128');
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    setNodeVersion(realVersion);
  });

  it.each([
    ['20.19.0', '22.21.0'],
    ['22.20.0', '22.21.0'],
    ['23.11.1', '25.0.0'],
    ['24.4.1', '24.5.0'],
  ])('is refused on Node.js %s, and accepted on %s', (older, newer) => {
    setNodeVersion(older);
    expect(createClientConfig).toThrow(`got ${older}. Update Node.js`);
    setNodeVersion(newer);
    expect(createClientConfig).not.toThrow();
  });

  it('is accepted on Node.js 22.16 where no proxy is set', () => {
    setNodeVersion('22.16.0');
    vi.stubEnv('HTTPS_PROXY', undefined);

    expect(createClientConfig).not.toThrow();
  });

  it('hides the password that Node.js 22.21 quotes for a refused tunnel', () => {
    const error = new Error(
      'Failed to establish tunnel to aws:443 via http://ada:secret@proxy: HTTP/1.1 407',
    );
    using _ = vi
      .spyOn(Agent.prototype, 'createConnection')
      .mockImplementation((_options, onConnected) => void onConnected?.(error, new Socket()));

    createProxyAgent()?.createConnection({}, () => {});

    expect(error.message).toContain('via http://***@proxy: HTTP/1.1 407');
    expect(error.stack).not.toContain('secret');
  });

  it('must be 1 or 0, and checks nothing else if it is 0', () => {
    setNodeVersion('22.16.0');
    vi.stubEnv('LANEKEEPER_USE_PROXY', 'true');
    expect(createClientConfig).toThrow(/must be 1 .* got "true"/);
    vi.stubEnv('LANEKEEPER_USE_PROXY', '0');
    expect(createClientConfig).not.toThrow();
  });

  it.each([
    ['HTTPS_PROXY', 'proxy:3128', 'proxy:3128'],
    ['https_proxy', 'socks5://ada:secret@proxy', 'socks5://***@proxy'],
    ['HTTPS_PROXY', 'http://ada:se#cret@proxy', 'http://***@proxy'],
    ['HTTPS_PROXY', 'http://ada:50%off@proxy', 'http://***@proxy'],
  ])('refuses %s=%s, and shows no password', (name, url, shown) => {
    vi.stubEnv(name, url);

    expect(createClientConfig).toThrow(`${name} must be a URL`);
    expect(createClientConfig).toThrow(`got "${shown}"`);
  });
});
