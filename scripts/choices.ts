interface Choice {
  readonly description: string;
  /** A shell command. The arguments after the choice are appended to it. */
  readonly command: string;
}

export interface Script {
  readonly choices: Readonly<Record<string, Choice>>;
  /** What runs if no choice is named. Without it, the script prints its choices. */
  readonly defaultChoice?: string;
}

const node = 'node --conditions=lanekeeper-source';
const typedoc = 'typedoc --options docs/site/typedoc.json';

const vitest = (project: string) => `vitest run --project ${project}`;
const choice = (description: string, command: string): Choice => ({ description, command });

const suites = {
  slow: choice('*.slow.test.ts, CDK templates, bundles, dev, the demo', vitest('slow')),
  emulator: choice(
    'the AWS adapters, the command line and stacks on MiniStack',
    vitest('emulator'),
  ),
  postgres: choice('the Postgres adapters', vitest('postgres')),
  localstack: choice(
    'the adapters and the deployed sample on LocalStack',
    `${node} scripts/emulators/host-test.ts`,
  ),
  docker: choice(
    'the adapters on LocalStack in Docker',
    `${node} scripts/emulators/docker.ts test`,
  ),
  packed: choice('the packed package, installed into new projects', vitest('packed')),
  browser: choice('the console in Chromium', vitest('browser')),
  site: choice('the links and the accessibility of the built site', vitest('site')),
  kill: choice('workers that are killed, shut down and frozen', `${node} test/proofs/kill/main.ts`),
  'long-job': choice(
    'a job of 20 minutes through an outage, in real time',
    `${node} test/proofs/long-job/main.ts`,
  ),
  scale: choice(
    '100,000 jobs in memory, or as many as LANEKEEPER_SCALE says',
    `LANEKEEPER_SCALE=\${LANEKEEPER_SCALE:-100000} ${vitest('slow')} test/jobs/scenarios/scale.slow.test.ts`,
  ),
  model: choice('every state of each model of a job', `${node} test/proofs/model/main.ts`),
  mutation: choice(
    'whether the tests notice changes to lib/',
    `${node} test/proofs/mutation/main.ts`,
  ),
  coverage: choice(
    'which lines of lib/ the tests run',
    'vitest run --coverage --project unit --project slow --project emulator',
  ),
};

const simulations = {
  faults: choice('all parts under random faults', `${node} test/proofs/simulation/main.ts`),
  mutants: choice(
    'whether it catches deliberate bugs',
    `${node} test/proofs/simulation/run-mutants.ts`,
  ),
  retention: choice('100,000 jobs over 90 days', `${node} test/proofs/simulation/run-retention.ts`),
};

const benchmarks = {
  batch: choice('a batch of ten messages, beside other libraries', `${node} bench/batch/main.ts`),
  cold: choice('the size of functions, and their cold start', `${node} bench/cold/main.ts`),
  latency: choice('from a submission to its consumer', `${node} bench/latency/main.ts`),
  postgres: choice('the outbox in Postgres', `${node} bench/postgres/main.ts`),
  worker: choice('startWorker beside sqs-consumer', `${node} bench/worker.ts`),
};

const docs = {
  site: choice(
    'build the site from docs/ and the docstrings',
    `${typedoc} && npm ci --prefix docs/site && npm run build --prefix docs/site`,
  ),
  preview: choice('serve the built site', 'node scripts/docs/preview.ts'),
  costs: choice('recalculate the cost page', `${node} scripts/costs/main.ts`),
  settings: choice(
    'rewrite the page of settings',
    'vitest run test/project/docs/settings.slow.test.ts --update',
  ),
  telemetry: choice(
    'rewrite the page of logs and metrics',
    'vitest run test/project/docs/telemetry.test.ts --update',
  ),
  pictures: choice(
    "remake the screenshots, the demo's recording and the diagram of a job's life",
    `node scripts/docs/job-life.ts && node scripts/docs/record-demo.ts && ${node} test/tools/console/browser/take-pictures.ts`,
  ),
};

const checks = {
  'pull-request': choice(
    'the linter, the types, npm test and the next three',
    'npm run lint && npm run types && npm test && npm run check -- docstrings && npm run check -- unused && npm run build && npm run check -- package',
  ),
  docstrings: choice('every export is documented', `${typedoc} --emit none`),
  unused: choice('no file, export or dependency is unused', 'knip --config scripts/knip.json'),
  // Both tools pack the package, which would build it again each time.
  package: choice(
    'the result of "npm run build" resolves in every module system',
    'export npm_config_ignore_scripts=true && publint --strict && node scripts/run-large-tool.ts attw --pack .',
  ),
  workflows: choice('the files in .github/workflows are valid', 'node scripts/lint-workflows.ts'),
};

/** The npm scripts whose first argument chooses what they run, as in `npm run bench -- cold`. */
export const scripts: Readonly<Record<string, Script>> = {
  'test:suite': { choices: suites },
  simulate: { choices: simulations, defaultChoice: 'faults' },
  bench: { choices: benchmarks },
  docs: { choices: docs },
  check: { choices: checks, defaultChoice: 'pull-request' },
};
