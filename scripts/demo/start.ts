// `npm start`: runs `lanekeeper dev` on the sample, and submits a few exports so that its console isn't empty.

import { runCommand } from '../../lib/cli/commands.ts';
import { withProgress } from '../../lib/cli/progress.ts';

/** The inputs by key. The first two are in one group, and the last one fails. */
const examples = {
  cars: { dataset: 'cars.json' },
  'strong-cars': {
    dataset: 'cars.json',
    where: [{ column: 'Horsepower', is: 'greater', value: 200 }],
  },
  movies: { dataset: 'movies.json', format: 'ndjson', compress: true },
  'fails-on-purpose': { dataset: 'unicorns.csv' },
};

const { env, stderr } = process;
process.exitCode = await withProgress('npm start', { stream: stderr, env }, (progress) =>
  runCommand(['dev', ...process.argv.slice(2)], {
    env,
    cwd: process.cwd(),
    nodeCommand: [process.execPath, ...process.execArgv],
    print(line) {
      progress.clear();
      console.log(line);
      // `dev` prints this line when it is ready.
      const [, consoleUrl] = /^console +(\S+)$/.exec(line) ?? [];
      if (consoleUrl !== undefined) submitExamples(consoleUrl).catch(console.error);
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

/** Submits as the console's page does. `onAws()` would follow the terminal's variables, which may name a real deployment. */
async function submitExamples(consoleUrl: string): Promise<void> {
  const headers = { 'content-type': 'application/json', origin: new URL(consoleUrl).origin };
  for (const [key, input] of Object.entries(examples)) {
    const body = JSON.stringify({ kind: 'submit', name: 'export', key, input });
    const response = await fetch(`${consoleUrl}api/actions/job`, { method: 'POST', headers, body });
    const { error } = (await response.json()) as { error?: { message: string } };
    if (error !== undefined) console.error(`could not submit "${key}": ${error.message}`);
  }
}
