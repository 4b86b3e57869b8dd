// `npm start`: runs `lanekeeper dev` on the sample, and submits a few jobs so that its console isn't empty.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { runCommand } from '../../lib/tools/cli/commands.ts';
import { withProgress } from '../../lib/tools/cli/progress.ts';
import { findRunningDev } from '../../lib/tools/cli/project/dev-files.ts';
import { payoutRequests } from './requests.ts';

const strong = { column: 'Horsepower', is: 'greater', value: 200 };
const examples = [
  ...payoutRequests.map((request) => ({ name: 'payout', ...request })),
  { name: 'export', key: 'cars', input: { dataset: 'cars.json' } },
  { name: 'export', key: 'strong-cars', input: { dataset: 'cars.json', where: [strong] } },
  { name: 'export', key: 'movies', input: { dataset: 'movies.json', compress: true } },
  { name: 'export', key: 'fails-on-purpose', input: { dataset: 'unicorns.csv' } },
];

const { stderr } = process;
const env = { ...process.env, PARTNER_URL: await startBank() };
waitForConsole().then(submitExamples).catch(console.error);
process.exitCode = await withProgress('npm start', { stream: stderr, env }, (progress) =>
  runCommand(['dev', ...process.argv.slice(2)], {
    program: 'npm run lanekeeper --',
    env,
    cwd: process.cwd(),
    print(line) {
      progress.clear();
      console.log(line);
    },
    log(line) {
      progress.clear();
      console.error(line);
    },
    progress,
    // The listeners stay, because one Ctrl-C can arrive twice: from the terminal, and again from npm.
    waitForInterrupt: () =>
      new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve)),
  }),
);

/** Starts a bank that accepts every transfer, and returns its URL. It ends with the process. */
async function startBank(): Promise<string> {
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the console's URL, which `dev` saves when it is ready. The wait doesn't keep the process alive. */
async function waitForConsole(): Promise<string> {
  for (;;) {
    const server = findRunningDev(process.cwd());
    if (server?.pid === process.pid) return server.url;
    await sleep(100, undefined, { ref: false });
  }
}

/** Submits as the console's page does. `onAws()` would follow the terminal's variables, which may name a real deployment. */
async function submitExamples(consoleUrl: string): Promise<void> {
  const headers = { 'content-type': 'application/json', origin: new URL(consoleUrl).origin };
  for (const { name, key, input } of examples) {
    const body = JSON.stringify({ name, key, input: JSON.stringify(input) });
    const response = await fetch(`${consoleUrl}api/actions/job/submit`, {
      method: 'POST',
      headers,
      body,
    });
    const { error } = (await response.json()) as { error?: { message: string } };
    if (error !== undefined) console.error(`could not submit "${key}": ${error.message}`);
  }
}
