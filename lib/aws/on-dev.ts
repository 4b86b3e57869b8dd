/*
 * Connects an app to `lanekeeper dev`, a server that simulates DynamoDB, S3 and SQS on the developer's machine.
 *
 * `onAws` imports this file, so it ends up in the bundles of deployed functions, and has to stay small. The methods
 * below therefore only forward their calls to the real client, which we import when a method is first called.
 */

import { fatal } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import { environmentVariables } from '../core/resources/environment.ts';
import { targets } from '../core/stored/names.ts';
import { cacheSuccess } from './cache.ts';
import type { DevPorts } from './dev-client/ports.ts';
import type { AwsSettings } from './settings.ts';

/**
 * Creates the parts of a backend that use the services of `lanekeeper dev`, at the URL in `LANEKEEPER_DEV`.
 *
 * @throws Failure `setting-malformed` on Lambda, or if the URL points to another machine
 */
export function onDev(
  url: string,
  settings: AwsSettings,
): Omit<Backend, 'clock' | 'random' | 'observe'> {
  checkDevUrl(url);
  const load = cacheSuccess<DevPorts>(async () => {
    const { openDevPorts } = await importClient();
    return openDevPorts(url, settings.targets?.[targets.deadLetters]);
  });
  // `knows` says whether a table or a message's destination exists. We always say yes, because the server can add more
  // of them whenever it reloads the user's code. If one is really missing, the request that uses it fails.
  const knows = () => true;
  return {
    store: {
      knows,
      read: async (...args) => (await load()).store.read(...args),
      commit: async (...args) => (await load()).store.commit(...args),
      query: (...args) => iterate(load, ({ store }) => store.query(...args)),
      scan: (...args) => iterate(load, ({ store }) => store.scan(...args)),
    },
    bucket: {
      name: 'results',
      create: async (...args) => (await load()).bucket.create(...args),
      head: async (key) => (await load()).bucket.head(key),
      url: async (...args) => (await load()).bucket.url(...args),
      delete: async (...args) => (await load()).bucket.delete(...args),
      open: (key) => iterate(load, ({ bucket }) => bucket.open(key)),
      list: (prefix) => iterate(load, ({ bucket }) => bucket.list(prefix)),
    },
    sender: {
      knows,
      send: async (...args) => (await load()).sender.send(...args),
      countMessages: async (target) => (await load()).sender.countMessages(target),
    },
    visibility: {
      changeVisibility: async (...args) => (await load()).visibility.changeVisibility(...args),
    },
    readDeployedJobs: async () => (await load()).readDeployedJobs(),
  };
}

/** Throws unless the URL is safe to use. The URL's path contains a secret token, so our errors don't show the path. */
function checkDevUrl(url: string): void {
  const fail = (problem: string) =>
    fatal('setting-malformed', `${environmentVariables.dev} ${problem}`);
  if (process.env['AWS_LAMBDA_FUNCTION_NAME'])
    throw fail('is set on Lambda, but is only for your own machine. Remove it from the function');
  const origin = URL.canParse(url) ? new URL(url).origin : 'no URL';
  if (!/^http:\/\/(127\.0\.0\.1|localhost):\d+$/.test(origin))
    throw fail(`must begin with http://127.0.0.1:PORT, as in .lanekeeper/dev.env, got ${origin}`);
}

/**
 * Imports `lanekeeper/dev-client`. We build that string at run time, so that bundlers don't see the import and leave
 * the client out. A bundled app then loads the client from `node_modules`.
 */
function importClient(): Promise<typeof import('./dev-client/index.ts')> {
  return import(
    /* webpackIgnore: true */ /* @vite-ignore */ ['lanekeeper', 'dev-client'].join('/')
  );
}

async function* iterate<Item>(
  load: () => Promise<DevPorts>,
  open: (ports: DevPorts) => AsyncIterable<Item>,
): AsyncGenerator<Item> {
  yield* open(await load());
}
