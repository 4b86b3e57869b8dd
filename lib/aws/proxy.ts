import type { Agent } from 'node:https';
import { fatal } from '../core/failures/failure.ts';

/**
 * Creates the agent that follows `HTTPS_PROXY` and `NO_PROXY`, or returns `undefined` if the user hasn't asked for it.
 *
 * The SDK needs the agent itself. Given only its options, it would send an upload of 2 MB or more past the proxy.
 *
 * @throws Failure `setting-malformed` where Node.js would silently ignore the proxy
 */
export function createProxyAgent(): Agent | undefined {
  const name = process.env['https_proxy'] ? 'https_proxy' : 'HTTPS_PROXY';
  const url = process.env[name];
  // A missing URL is no mistake, because a team's `.env` is also used outside the company's network.
  if (!usesProxy() || !url) return undefined;
  checkNodeVersion(process.versions.node);
  checkProxyUrl(name, url);
  // With an import, a function that only has a backoff would load HTTPS at every cold start.
  const https = process.getBuiltinModule('node:https');
  // The types of Node.js 20 lack `proxyEnv`, and would refuse it in a literal argument. That version never gets here.
  const options = { keepAlive: true, proxyEnv: process.env };
  const agent = new https.Agent(options);
  hidePasswordInErrors(agent as Agent & Connector);
  return agent;
}

/** `HTTPS_PROXY` alone is not enough: a function may have it for a partner's API, and that proxy would refuse AWS. */
export function usesProxy(): boolean {
  const value = process.env['LANEKEEPER_USE_PROXY'] || '0';
  if (value === '0' || value === '1') return value === '1';
  throw fatal(
    'setting-malformed',
    `LANEKEEPER_USE_PROXY must be 1 to use HTTPS_PROXY, or 0 to ignore it, got "${value}"`,
  );
}

function checkNodeVersion(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 24 || (major === 24 && minor >= 5) || (major === 22 && minor >= 21)) return;
  throw fatal(
    'setting-malformed',
    `LANEKEEPER_USE_PROXY needs Node.js 22.21+ or 24.5+, got ${version}. Update Node.js, or unset the variable`,
  );
}

function checkProxyUrl(name: string, url: string): void {
  const hasBarePercent = /%(?![\da-f]{2})/i.test(url);
  if (/^https?:\/\/.+$/.test(url) && URL.canParse(url) && !hasBarePercent) return;
  const withoutPassword = url.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
  throw fatal(
    'setting-malformed',
    `${name} must be a URL such as "http://proxy.example:3128", with any password percent-encoded, got ${JSON.stringify(withoutPassword)}`,
  );
}

/** Every agent has this method, but the types of Node.js 20 lack it. */
interface Connector {
  createConnection(
    options: object,
    onConnected?: (error: Error | null, socket: unknown) => void,
  ): unknown;
}

/** If the proxy refuses a tunnel, Node.js 22.21 quotes its whole URL in the error, which callers may log. */
function hidePasswordInErrors(agent: Connector): void {
  const connect = agent.createConnection.bind(agent);
  const hide = (text = '') => text.replace(/(?<= via https?:\/\/)\S*@/, '***@');
  agent.createConnection = (options, onConnected) =>
    connect(options, (error, socket) => {
      if (error) Object.assign(error, { stack: hide(error.stack), message: hide(error.message) });
      onConnected?.(error, socket);
    });
}
