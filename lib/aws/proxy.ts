/*
 * Lets our AWS clients send their requests through an HTTPS proxy, for example inside a company's network. The user
 * turns this on with `LANEKEEPER_USE_PROXY=1`. Node.js does the proxying, and this file configures and checks it.
 */

import type { Agent } from 'node:https';
import { fatal } from '../core/failures/failure.ts';

/**
 * Creates an HTTPS agent that follows `HTTPS_PROXY` and `NO_PROXY`. Returns `undefined` if no proxy is to be used.
 *
 * The AWS SDK also accepts an agent's options in place of an agent. We don't use that form, because the SDK would then
 * create a separate agent for an upload of 2 MB or more, and that upload would bypass the proxy.
 *
 * @throws Failure `setting-malformed` if Node.js would silently ignore the proxy, because of its version or the URL
 */
export function createProxyAgent(): Agent | undefined {
  const name = process.env['https_proxy'] ? 'https_proxy' : 'HTTPS_PROXY';
  const url = process.env[name];
  // We accept `LANEKEEPER_USE_PROXY=1` without a URL, because a team's shared `.env` file is also used on machines
  // outside the company's network, which have no proxy.
  if (!usesProxy() || !url) return undefined;
  checkNodeVersion(process.versions.node);
  checkProxyUrl(name, url);
  // We load `node:https` only now. `exponentialBackoff` imports this file, so a static import would slow down the cold
  // start of every handler that has a backoff, even if it uses no proxy.
  const https = process.getBuiltinModule('node:https');
  // The options are in a variable because the type definitions of Node.js 22.16 don't have `proxyEnv`, so the
  // compiler would refuse that option in an inline argument.
  const options = { keepAlive: true, proxyEnv: process.env };
  const agent = new https.Agent(options);
  hidePasswordInErrors(agent);
  return agent;
}

/**
 * Whether the user has turned the proxy on. We don't rely on `HTTPS_PROXY` alone, because a Lambda function may set it
 * to reach another company's API, through a proxy that would refuse requests to AWS.
 */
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
  // In a percent-encoded URL, two hex digits follow every `%`.
  const hasBarePercent = /%(?![\da-f]{2})/i.test(url);
  if (/^https?:\/\/.+$/.test(url) && URL.canParse(url) && !hasBarePercent) return;
  // This turns `http://user:secret@proxy` into `http://***@proxy`.
  const withoutPassword = url.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
  throw fatal(
    'setting-malformed',
    `${name} must be a URL such as "http://proxy.example:3128", with any password percent-encoded, got ${JSON.stringify(withoutPassword)}`,
  );
}

/**
 * Removes the proxy's credentials from the agent's connection errors, which callers may log. If the proxy refuses a
 * tunnel, Node.js 22.21 quotes the proxy's whole URL in the error, as in "… via http://user:secret@proxy".
 */
function hidePasswordInErrors(agent: Agent): void {
  const connect = agent.createConnection.bind(agent);
  const hide = (text = '') => text.replace(/(?<= via https?:\/\/)\S*@/, '***@');
  agent.createConnection = (options, onConnected) =>
    connect(options, (error, socket) => {
      if (error) Object.assign(error, { stack: hide(error.stack), message: hide(error.message) });
      onConnected?.(error, socket);
    });
}
