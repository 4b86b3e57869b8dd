// Every function's bundle contains this file, so it only forwards calls to a client that it loads at the first one.
import { fatal } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import { environmentVariables, targets } from '../core/resources/resources.ts';
import type { DevPorts } from './dev-client/ports.ts';
import type { AwsSettings } from './settings.ts';

/**
 * Creates the parts of a backend that use the services of `lanekeeper dev`, at the URL in `LANEKEEPER_DEV`.
 *
 * @throws Failure `setting-malformed` on Lambda, or if the URL leads to another machine
 */
export function onDev(
  url: string,
  settings: AwsSettings,
): Omit<Backend, 'clock' | 'random' | 'observe'> {
  checkDevUrl(url);
  let ports: Promise<DevPorts> | undefined;
  const load = () => {
    ports ??= importClient().then(({ openDevPorts }) =>
      openDevPorts(url, settings.targets?.[targets.deadLetters]),
    );
    return ports;
  };
  // A reload can add tables and targets, so only a request can tell that one is missing.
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

/** The errors leave out the URL's path, which has the token. */
function checkDevUrl(url: string): void {
  const fail = (problem: string) =>
    fatal('setting-malformed', `${environmentVariables.dev} ${problem}`);
  if (process.env['AWS_LAMBDA_FUNCTION_NAME'])
    throw fail('is set on Lambda, but is only for your own machine. Remove it from the function');
  const origin = URL.canParse(url) ? new URL(url).origin : 'no URL';
  if (!/^http:\/\/(127\.0\.0\.1|localhost):\d+$/.test(origin))
    throw fail(`must begin with http://127.0.0.1:PORT, as in .lanekeeper/dev.env, got ${origin}`);
}

/** The name is computed, so that bundlers leave the client out. A bundled app then finds it in `node_modules`. */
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
