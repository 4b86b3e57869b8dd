// The commands behind our npm scripts, and the text that `--help` prints for each. choose.ts runs them.

export interface Choice {
  readonly description: string;
  /** A shell command. The arguments after the choice are appended to it. */
  readonly command: string;
  /** The arguments as the first line of the usage shows them, such as `[ROUNDS]`. */
  readonly args?: string;
  /** The last lines of the usage, which explain the arguments. */
  readonly details?: readonly string[];
}

export interface Script {
  /** The usage of a choice continues these words with a colon and the choice's description. */
  readonly description: string;
  readonly choices: Readonly<Record<string, Choice>>;
  /** What runs if no choice is named. Without it, the script prints its choices. */
  readonly defaultChoice?: string;
}

const node = 'node --conditions=lanekeeper-source';
const typedoc = 'typedoc --options docs/site/typedoc.json';

const vitest = (project: string) => `vitest run --project ${project}`;
const choice = (
  description: string,
  command: string,
  usage?: Pick<Choice, 'args' | 'details'>,
): Choice => ({ description, command, ...usage });

const vitestUsage = {
  args: '[PATH…] [FLAG…]',
  details: ['A path selects test files. The flags are those of Vitest: npm test -- --help'],
};
const emulatorUsage = {
  args: '[ministack]',
  details: ['With "ministack", it starts the emulator MiniStack instead of LocalStack.'],
};
const roundsUsage = {
  args: '[ROUNDS]',
  details: ['ROUNDS sets how often to repeat each measurement.'],
};

const suites = {
  slow: choice(
    '*.slow.test.ts, CDK templates, bundles, dev, the demo',
    vitest('slow'),
    vitestUsage,
  ),
  emulator: choice(
    'the AWS adapters, the command line and stacks on MiniStack',
    vitest('emulator'),
    vitestUsage,
  ),
  postgres: choice('the Postgres adapters', vitest('postgres'), vitestUsage),
  localstack: choice(
    'the adapters and the deployed sample on LocalStack',
    `${node} scripts/emulators/host-test.ts`,
    { args: '[adapters] [sample]', details: ['Name one of the two parts to run only that part.'] },
  ),
  docker: choice(
    'the adapters on LocalStack in Docker',
    `${node} scripts/emulators/docker.ts test`,
    emulatorUsage,
  ),
  packed: choice(
    'the packed package, installed into new projects',
    // Deleting the starter that the tests share can take longer than the default of 10 seconds.
    `${vitest('packed')} --teardownTimeout=120000`,
    vitestUsage,
  ),
  browser: choice('the console in Chromium', vitest('browser'), vitestUsage),
  site: choice('the links and the accessibility of the built site', vitest('site'), vitestUsage),
  kill: choice(
    'workers that are killed, shut down and frozen',
    `${node} test/proofs/kill/main.ts`,
    {
      args: '[FLAG…]',
      details: [
        '  --jobs N       how many jobs to run',
        '  --groups N     how many groups the jobs belong to',
        '  --kills N      how often to kill a worker',
        '  --shutdowns N  how often to shut a worker down',
        '  --freezes N    how often to freeze a worker',
        '  --minutes N    the time limit of the run',
      ],
    },
  ),
  'long-job': choice(
    'a job of 20 minutes through an outage, in real time',
    `${node} test/proofs/long-job/main.ts`,
  ),
  scale: choice(
    '100,000 jobs in memory, or as many as LANEKEEPER_SCALE says',
    `LANEKEEPER_SCALE=\${LANEKEEPER_SCALE:-100000} ${vitest('slow')} test/jobs/scenarios/scale.slow.test.ts`,
  ),
  model: choice('every state of each model of a job', `${node} test/proofs/model/main.ts`, {
    args: '[--guards]',
    details: [
      'With --guards, it shows for each guard how an invariant is violated without that guard.',
    ],
  }),
  mutation: choice(
    'whether the tests notice changes to lib/',
    `${node} test/proofs/mutation/main.ts`,
    {
      args: '[PATH…] [--dry-run]',
      details: [
        '  PATH       a file or folder of lib/ to change (default: a few central files)',
        "  --dry-run  only check that the tests pass in Stryker's copy of the repository",
      ],
    },
  ),
  coverage: choice(
    'which lines of lib/ the tests run',
    'vitest run --coverage --project unit --project slow --project emulator',
    vitestUsage,
  ),
};

const simulations = {
  faults: choice('all parts under random faults', `${node} test/proofs/simulation/main.ts`, {
    args: '[FLAG…]',
    details: [
      "It checks lanekeeper's guarantees at every step. Each seed runs twice, and both runs must be identical.",
      '',
      '  --scenario S   mixed (default), debounce (1000 seeds by default), tenants or schedules (500 each)',
      '  --seeds N      how many seeds to run (default 2000). With 2000 or more, coverage is checked too',
      '  --first N      the first seed (default 1)',
      '  --threads N    how many threads to use, at most 64 (default 2)',
      '  --once         run each seed only once, which halves the time but does not check determinism',
      '  --bail         stop at the first violation',
      '  --seed N       run one seed. If it fails, shrink its plan and save it to reports/simulation',
      '  --plan FILE    do the same with a saved plan',
      '  --trace        with --seed or --plan: print every step',
      '',
      'Exits with 1 after a violation or incomplete coverage, and with 2 after any other error, such as an invalid flag.',
    ],
  }),
  mutants: choice(
    'whether random faults reveal deliberate bugs',
    `${node} test/proofs/simulation/run-mutants.ts`,
    {
      args: '[NAME…]',
      details: [
        'A name selects a bug from test/proofs/simulation/mutants.ts (default: all of them).',
      ],
    },
  ),
  retention: choice(
    '100,000 jobs over 90 days',
    `${node} test/proofs/simulation/run-retention.ts`,
    { args: '[JOBS]', details: ['JOBS sets another number of jobs.'] },
  ),
};

const benchmarks = {
  batch: choice('a batch of ten messages, beside other libraries', `${node} bench/batch/main.ts`),
  cold: choice(
    'the size of functions, and their cold start',
    `${node} bench/cold/main.ts`,
    roundsUsage,
  ),
  deadline: choice(
    "the time that is left when a handler hangs, with Lambda's share of a core",
    `${node} bench/deadline/main.ts`,
  ),
  debounce: choice('the cost and the delay of a debounced burst', `${node} bench/debounce/main.ts`),
  latency: choice(
    'the time from a submission to its consumer',
    `${node} bench/latency/main.ts`,
    roundsUsage,
  ),
  postgres: choice('the outbox in Postgres', `${node} bench/postgres/main.ts`),
  schedules: choice('many schedules of the same minute', `${node} bench/schedules/main.ts`, {
    args: '[SCHEDULES…]',
    details: ['SCHEDULES is the number of schedules in one run (default 1000 10000 100000).'],
  }),
  tenants: choice('closing and erasing a large tenant', `${node} bench/tenants/main.ts`, {
    args: '[JOBS…]',
    details: ["JOBS is the number of the tenant's jobs in one run (default 10000 100000)."],
  }),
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
    'lint, types, npm test, docstrings, unused code and the built package',
    'npm run lint && npm run types && npm test && npm run check -- docstrings && npm run check -- unused && npm run build && npm run check -- package',
  ),
  docstrings: choice('every export is documented', `${typedoc} --emit none`),
  unused: choice('no file, export or dependency is unused', 'knip --config scripts/knip.json'),
  // Both tools pack the package, which would build it again each time.
  package: choice(
    'the result of "npm run build" resolves in every module system',
    'export npm_config_ignore_scripts=true && publint --strict && node scripts/run-large-tool.ts attw --pack .',
  ),
  surface: choice(
    'the frozen public surface is intact. This also adds whatever is new to surface.txt',
    `ADD_TO_SURFACE=1 ${vitest('unit')} test/frozen/surface`,
  ),
  workflows: choice('the files in .github/workflows are valid', 'node scripts/lint-workflows.ts'),
};

/** The npm scripts whose first argument chooses what they run, as in `npm run bench -- cold`. */
export const scripts: Readonly<Record<string, Script>> = {
  'test:suite': { description: 'Runs a test suite', choices: suites },
  simulate: { description: 'Runs a simulation', choices: simulations, defaultChoice: 'faults' },
  bench: { description: 'Runs a benchmark', choices: benchmarks },
  docs: { description: 'Runs a task for the docs', choices: docs },
  check: { description: 'Runs a check', choices: checks, defaultChoice: 'pull-request' },
};

/** The npm scripts that always run the same command. The description of each is a whole sentence. */
export const scriptsWithoutChoices: Readonly<Record<string, Choice>> = {
  start: choice(
    'Runs the sample in memory with the web console, and submits a few jobs. Ctrl-C stops it.',
    `${node} scripts/demo/start.ts`,
    {
      args: '[FLAG…]',
      details: ['The flags are those of "lanekeeper dev": npm run lanekeeper -- dev --help'],
    },
  ),
  demo: choice(
    'Runs the sample in memory, on a simulated clock, and breaks things on purpose.',
    `${node} scripts/demo/main.ts`,
    {
      args: '[FLAG…]',
      details: [
        '  --out DIR     save the exported files in DIR',
        '  --input FILE  also export your own .json, .ndjson, .jsonl or .csv file, which may be gzipped (.gz)',
        '  --seed N      seed the simulation; another seed gives another order of events (default: 1)',
        '  --json        print only the report, as JSON. Use "npm run --silent" to hide npm\'s own lines',
      ],
    },
  ),
  synth: choice(
    "Writes the sample's CloudFormation templates to cdk.out, without deploying them.",
    'node scripts/with-progress.ts cdk synth --quiet',
    {
      args: '[ARGUMENT…]',
      details: ['The arguments are those of "cdk synth": npx cdk synth --help'],
    },
  ),
  'test:aws': choice(
    "Checks lanekeeper's assumptions in your AWS account, which costs a little money.",
    `${node} test/project/account/main.ts`,
    {
      args: '[clean NAME]',
      details: [
        'It asks for your confirmation, deploys a temporary stack, checks it, and deletes it again.',
        'With "clean NAME", it deletes what is left of an earlier run, whose stack had that name.',
        'See docs/contributing/aws-assumptions.md.',
      ],
    },
  ),
  'test:all': choice(
    'Runs the test suites and the static checks that CI runs. scripts/test-all.ts lists them.',
    'node scripts/test-all.ts',
  ),
  localstack: choice(
    'Runs the AWS emulator LocalStack in Docker, on 127.0.0.1:4566. Ctrl-C stops it.',
    `${node} scripts/emulators/docker.ts up`,
    emulatorUsage,
  ),
  'localstack:host': choice(
    'Installs the AWS emulator LocalStack from PyPI, and runs it without Docker. Ctrl-C stops it.',
    `${node} scripts/emulators/host-up.ts`,
    emulatorUsage,
  ),
  types: choice(
    "Generates the tests' Prisma client, and checks the types of the project with tsc.",
    'node scripts/generate-prisma.ts && tsc -p tsconfig.json && tsc -p lib/tools/console/page',
  ),
  build: choice(
    'Deletes dist/, and builds the package there. "npm pack" and an install from git do this too.',
    [
      'node scripts/pack-guard/main.ts on',
      `node -e "require('fs').rmSync('dist',{recursive:true,force:true})"`,
      'tsc -p lib/tsconfig.build.json',
      'node scripts/unwrap-dev-import.ts',
      'node scripts/build-page.ts',
      'node scripts/build-commonjs.ts',
      'node scripts/pack-guard/main.ts off',
    ].join(' && '),
  ),
  'release:check': choice(
    'Checks that package.json, the changelog and the docs are ready for a release.',
    'node scripts/release/check.ts',
  ),
};
