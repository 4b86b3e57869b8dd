import { readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Queue } from 'aws-cdk-lib/aws-sqs';
import { buildSync } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { Lanekeeper } from '../../lib/infra/index.ts';
import { readProject } from '../../lib/plan/config/read-project.ts';
import {
  configFile,
  type Files,
  formatJob,
  imports,
  jobFile,
  writeProject,
} from './project-files.ts';
import { createStack, toTemplate } from './stacks.ts';

const readEntry = (path: string | undefined) => readFileSync(String(path), 'utf8');

describe('a generated entry', () => {
  it('imports the file that creates its job, behind a barrel, a factory and another name', () => {
    const config = writeProject({
      'factory.ts': `${imports} export const create = () => ${formatJob('pay')};`,
      'jobs/pay.ts': "import { create } from '../factory.ts'; export const inner = create();",
      'jobs/index.ts': "export { inner as pay } from './pay.ts';",
      'lanekeeper.config.ts':
        "import { pay } from './jobs/index.ts'; export default { jobs: [pay] };",
    });

    const entry = String(readProject(config).entries['pay']);
    const { mtimeMs } = statSync(entry);
    readProject(config);

    expect(readEntry(entry)).toContain('import { inner as definition } from "../jobs/pay.ts";');
    expect(readEntry(join(dirname(entry), '.gitignore'))).toBe('*\n');
    // `cdk watch` would start again after each write.
    expect(statSync(entry).mtimeMs).toBe(mtimeMs);
  });

  it('exists for a shared queue, a container and the schedules, and calls wrap without loading it', () => {
    const config = writeProject({
      'a.ts': jobFile('a', "sharedQueue: 'mail'"),
      'b.ts': jobFile(
        'b',
        "sharedQueue: 'mail', schedules: { daily: { cron: '@daily', input: null } }",
      ),
      'c.ts': jobFile('c', "runOn: 'container'"),
      'wrap.ts': "throw new Error('loaded'); export default () => {};",
      ...configFile(['a', 'b', 'c'], "wrap: 'wrap.ts'"),
    });

    const { entries, schedulesEntry } = readProject(config);

    expect(readEntry(entries['mail'])).toContain('import wrap from "../wrap.ts";');
    expect(readEntry(entries['mail'])).toContain('wrap([definition1, definition2])');
    expect(readEntry(entries['c'])).toMatch(/await startWorker\(.*: definition }, wrap }/);
    expect(readEntry(schedulesEntry).match(/\w+\.ts(?=")/g)).toEqual(['schedules.ts', 'b.ts']);
  });

  it('gets none of the 400 kB that an unrelated job imports', () => {
    const files = {
      'small.ts': jobFile('small'),
      'library.ts': `export const fonts = '${'x'.repeat(400_000)}';`,
      'large.ts': jobFile('large', '', "import { fonts } from './library.ts'; console.log(fonts);"),
    };
    const bundle = (names: readonly string[], name: string) => {
      const { entries } = readProject(writeProject({ ...files, ...configFile(names) }));
      const { outputFiles } = buildSync({
        entryPoints: [String(entries[name])],
        bundle: true,
        minify: true,
        write: false,
        platform: 'node',
        format: 'esm',
        conditions: ['lanekeeper-source'],
        external: ['@aws-sdk/*'],
      });
      return outputFiles[0]?.text ?? '';
    };

    const alone = bundle(['small'], 'small');

    expect(bundle(['large', 'small'], 'small')).toBe(alone);
    expect(bundle(['large', 'small'], 'large').length).toBeGreaterThan(alone.length + 399_000);
  });
});

describe('the code of a config', () => {
  it('may wait, print and leave a timer open, and is loaded with the functions’ variables and loaders', () => {
    const code = `import query from './query.sql';
      await new Promise(setImmediate); setInterval(() => {}, 1000); console.log(new URL(process.env.BANK_URL), query);`;
    const config = writeProject({
      'query.sql': 'select 1',
      'pay.ts': jobFile('pay', '', code),
      ...configFile(['pay']),
    });

    const lanekeeper = new Lanekeeper(createStack(), 'Jobs', {
      alarmTopic: false,
      config,
      functionDefaults: { environment: { BANK_URL: 'https://bank.example' } },
      functions: { pay: { bundling: { loader: { '.sql': 'text' } } } },
    });

    expect(lanekeeper.queue('pay').fifo).toBe(true);
  });

  it('is told which variables are CDK tokens if it checks them too early', () => {
    const code = 'v.parse(v.pipe(v.string(), v.url()), process.env.QUEUE_URL);';
    const config = writeProject({ 'pay.ts': jobFile('pay', '', code), ...configFile(['pay']) });
    const stack = createStack();
    const environment = { STAGE: 'test', QUEUE_URL: new Queue(stack, 'Queue').queueUrl };

    expect(
      () =>
        new Lanekeeper(stack, 'Jobs', {
          alarmTopic: false,
          config,
          functionDefaults: { environment },
        }),
    ).toThrow(/Invalid URL.*CDK tokens[^:]+: QUEUE_URL\. Read them inside your handler/s);
  });

  it('keeps the name of a class that refers to itself', () => {
    const code = 'class invoice { static create = () => new invoice(); }';
    const config = writeProject({
      'pay.ts': jobFile('pay', '...{ name: invoice.name }', code),
      ...configFile(['pay']),
    });

    expect(readProject(config).jobs).toMatchObject([{ name: 'invoice' }]);
  });

  it('may have syntax that Node does not run', () => {
    const code = 'const keep = (value) => value; @keep class Client {}';
    const config = writeProject({ 'pay.ts': jobFile('pay', '', code), ...configFile(['pay']) });

    expect(readProject(config).jobs).toHaveLength(1);
  });

  it('may have files that import each other, if each of them can be loaded first', () => {
    const config = writeProject({
      'pay.ts': jobFile('pay', 'group: () => bill.name', "import { bill } from './bill.ts';"),
      'bill.ts': jobFile('bill', 'group: () => pay.name', "import { pay } from './pay.ts';"),
      ...configFile(['pay', 'bill']),
    });

    expect(Object.keys(readProject(config).entries)).toEqual(['pay', 'bill']);
  });

  it('may have a hand-written entry', () => {
    const config = writeProject({
      'pay.ts': jobFile('pay'),
      'entry.ts': "import { pay } from './pay.ts'; export const handler = () => pay;",
      ...configFile(['pay'], "entries: { pay: 'entry.ts' }"),
    });

    expect(readProject(config).entries).toEqual({ pay: join(dirname(config), 'entry.ts') });
  });

  it('tells only the function with a hand-written entry what it must run', () => {
    const config = writeProject({
      'pay.ts': jobFile('pay'),
      'bill.ts': jobFile('bill'),
      'entry.ts': "import { pay } from './pay.ts'; export const handler = () => pay;",
      ...configFile(['pay', 'bill'], "entries: { pay: 'entry.ts' }"),
    });
    const stack = createStack();

    new Lanekeeper(stack, 'Jobs', { alarmTopic: false, config });

    const template = JSON.stringify(toTemplate(stack).toJSON());
    expect(template.match(/"LANEKEEPER_WORKER":"\w*"/g)).toEqual(['"LANEKEEPER_WORKER":"pay"']);
  });

  it('tells a container with a hand-written entry what it must run', () => {
    const config = writeProject({
      'pay.ts': jobFile('pay', "runOn: 'container'"),
      'entry.ts': "import './pay.ts';",
      ...configFile(['pay'], "entries: { pay: 'entry.ts' }"),
    });

    const lanekeeper = new Lanekeeper(createStack(), 'Jobs', { alarmTopic: false, config });

    expect(lanekeeper.workerEnvironment('pay')).toMatchObject({ LANEKEEPER_WORKER: 'pay' });
  });
});

describe('a config that cannot be deployed', () => {
  const pay = { 'pay.ts': jobFile('pay') };
  const payAndBill = {
    ...pay,
    'bill.ts': jobFile('bill', 'uses: [pay]', "import { pay } from './pay.ts';"),
  };
  const withSettings = (ofPay: string, ofBill: string) => ({
    'pay.ts': jobFile('pay', ofPay),
    'bill.ts': jobFile('bill', ofBill),
    ...configFile(['pay', 'bill']),
  });
  const useTable = (key: string) =>
    `uses: [defineTable({ name: 'sellers', item: v.any(), partitionKey: '${key}' })]`;

  it.each<[string, Files, RegExp]>([
    ['is missing', {}, /there is no file .*lanekeeper.config.ts. Create it/],
    [
      'has no default export',
      { 'lanekeeper.config.ts': 'export {};' },
      /export default defineConfig/,
    ],
    ['imports a missing file', configFile(['pay']), /Could not resolve "\.\/pay\.ts"/],
    [
      'needs a variable of this process',
      {
        'pay.ts': jobFile('pay', '', 'const path = process.env.PATH.length;'),
        ...configFile(['pay']),
      },
      /can't be loaded: .*\n {2}at .*pay\.ts:2\n {4}const path = .*\n.*create clients and read files on first use.*\n.*\n.*bundling\.nodeModules/,
    ],
    [
      'ends its process',
      {
        'pay.ts': jobFile('pay', '', "console.error('no key'); process.exit(1);"),
        ...configFile(['pay']),
      },
      /the process that imports the config exited early, .* no key/,
    ],
    [
      'defines a job itself',
      { 'lanekeeper.config.ts': `${imports} export default { jobs: [${formatJob('pay')}] };` },
      /"pay" is not exported from any file besides the config.* Move the definition to a file of its own/,
    ],
    [
      'has one name twice',
      {
        ...pay,
        'bill.ts': `${imports} export const bill = ${formatJob('pay')};`,
        ...configFile(['pay', 'bill']),
      },
      /job "pay" in .*pay\.ts and job "pay" in .*bill\.ts have the same name/,
    ],
    [
      'has one limit with different settings',
      withSettings(
        "limit: { name: 'bank', concurrency: 1 }",
        "limit: { name: 'bank', concurrency: 2 }",
      ),
      /job "pay" in .*pay\.ts and job "bill" in .*bill\.ts share the limit "bank", but the first has .*1.* and the second has .*2/,
    ],
    [
      'has one group with different values of onFailure',
      withSettings(
        "group: { name: 'seller', key: String, onFailure: 'block' }",
        "group: { name: 'seller', key: String, onFailure: 'continue' }",
      ),
      /job "pay" in .*pay\.ts and job "bill" in .*bill\.ts share .* first has onFailure 'block' and the second has 'continue'/,
    ],
    [
      'has one table with different keys',
      withSettings(useTable('id'), useTable('email')),
      /table "sellers" has .* in job "pay" in .*pay\.ts, but .* in job "bill" in .*bill\.ts/,
    ],
    [
      'lacks a used job',
      { ...payAndBill, ...configFile(['bill']) },
      /job "bill" in .*bill\.ts uses job "pay".* Add "pay" to the jobs/,
    ],
    [
      'has two jobs that import each other',
      {
        ...payAndBill,
        'pay.ts': jobFile('pay', 'uses: [bill]', "import { bill } from './bill.ts';"),
        ...configFile(['pay', 'bill']),
      },
      /is undefined.* declareJob.*\n {2}at .*bill\.ts:3/,
    ],
    [
      'has a job that loads only after another one, which its own function would not load first',
      {
        'bill.ts': `${jobFile('bill', 'uses: [pay]', "import { pay } from './pay.ts';")} export const round = Math.round;`,
        'pay.ts': jobFile(
          'pay',
          'group: () => String(round(1))',
          "import { round } from './bill.ts';",
        ),
        ...configFile(['bill', 'pay']),
      },
      /pay\.ts is part of an import cycle, and its Lambda function would crash.* is undefined.*\n {2}at .*bill\.ts:3\n.*\n.*move the code that \S*pay\.ts shares/,
    ],
    [
      'uses a job that has the name of another one',
      {
        ...payAndBill,
        'refund.ts': `${imports} export const refund = ${formatJob('pay')};`,
        ...configFile(['refund', 'bill']),
      },
      // The unfinished jobs of a renamed job would never run.
      /the config lists job "pay" in .*refund\.ts, and .*bill\.ts uses job "pay" in .*pay\.ts.* Rename the one that isn't deployed yet/,
    ],
    ...[
      'group: String',
      'limit: { concurrency: 1 }',
      'debounce: { key: String, quiet: 1_000, maxWait: 1_000 }',
    ].map((line): [string, Files, RegExp] => [
      `uses a declaration that lacks the job's ${line}`,
      {
        'pay.ts': jobFile('pay', line),
        'contract.ts': `${imports} import { declareJob } from 'lanekeeper';
          export const pay = declareJob({ name: 'pay', input: v.null() });`,
        'bill.ts': jobFile('bill', 'uses: [pay]', "import { pay } from './contract.ts';"),
        ...configFile(['pay', 'bill']),
      },
      /bill\.ts uses job "pay" in .*contract\.ts, but .*pay\.ts, has a different group, limit, debounce, tenant or dynamicSchedules.* defineJob\(declaration/,
    ]),
    [
      'has names that differ only in case, whose entries would be one file on macOS',
      {
        ...pay,
        'other.ts': jobFile('Pay'),
        'lanekeeper.config.ts':
          "import { pay } from './pay.ts'; import { Pay } from './other.ts'; export default { jobs: [pay, Pay] };",
      },
      /the names "pay" and "Pay" differ only in case.* Rename/,
    ],
    [
      'has a timeout above the limit of Lambda',
      { 'pay.ts': jobFile('pay', 'timeout: minutes(31)'), ...configFile(['pay']) },
      /set runOn: 'container'\n {2}at .*pay\.ts:3/,
    ],
    [
      'lacks the file of wrap',
      { ...pay, ...configFile(['pay'], "wrap: 'wrap.ts'") },
      /wrap is "wrap.ts", but there is no file/,
    ],
    [
      'has an entry for an unknown name',
      { ...pay, ...configFile(['pay'], "entries: { pya: 'pay.ts' }") },
      /"entries" has the unknown name "pya"\. Use one of: pay/,
    ],
    [
      'has an entry without a handler',
      {
        ...pay,
        'entry.ts': "import { pay } from './pay.ts'; export const main = () => pay;",
        ...configFile(['pay'], "entries: { pay: 'entry.ts' }"),
      },
      /entry\.ts, the entry file of job "pay", exports no handler/,
    ],
  ])('is refused, with its path, if it %s', (_, files, message) => {
    const config = writeProject(files);

    expect(() => new Lanekeeper(createStack(), 'Jobs', { alarmTopic: false, config })).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(new RegExp(`^(?=[^]*${config})[^]*${message.source}`)),
      }),
    );
  });
});
