// Plans the module's variables alone, which needs no provider, with builds that were made in different shells.

import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { toFields } from '../../../lib/core/values/fields.ts';
import { runCli } from '../../support/cli.ts';
import { planVariables } from './plan-variables.ts';
import { alarmTopicArn, copySample } from './project.ts';

type Variables = Record<string, string | null | undefined>;

/** @param code - runs on import, and defines the job's `settings` */
function createProject(code: string) {
  const cwd = copySample();
  const files = {
    'job.ts': `import { env } from 'node:process'; import * as lk from 'lanekeeper'; import * as z from 'zod';
      ${code}
      export const reminders = lk.defineJob({ name: 'reminders', input: z.null(), ...settings, run: async () => void process.env.LOG_LEVEL });`,
    'lanekeeper.config.ts':
      "import { reminders } from './job.ts'; export default { jobs: [reminders] };",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const readFile = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  return {
    readFile,
    remove: () => rmSync(cwd, { recursive: true }),
    build: (env: Record<string, string>) => runCli(['build'], { cwd, env }),
    readRules: () => JSON.parse(readFile('.lanekeeper/build/manifest.json')).variables,
    /** Returns the error, or an empty text. The value `UNKNOWN` is known only after the apply. */
    plan(environment: Variables, ofFunction: Variables = {}, unchecked: string[] = []): string {
      const format = (variables: Variables) =>
        JSON.stringify(variables).replace('"UNKNOWN"', 'terraform_data.api.id');
      return planVariables(
        cwd,
        `alarm_topic_arn     = "${alarmTopicArn}"
        unchecked_variables = ${JSON.stringify(unchecked)}
        environment         = sensitive(${format(environment)})
        functions           = { job-reminders = { environment = ${format(ofFunction)} } }`,
      );
    },
  };
}

describe('a build for staging', () => {
  const shell = {
    STAGE: 'staging',
    PLAN: 'basic',
    MEMORY: '1024',
    TIMEOUT: '60',
    API_URL: 'https://none.example',
    PASSWORD: 'hunter2',
    CHAT_TOKEN: 'secret-1',
    LOG_LEVEL: 'debug',
    BUILD_ONLY: 'prod',
  };
  const own = { ...shell, BUILD_ONLY: undefined };
  let project: ReturnType<typeof createProject>;

  beforeAll(async () => {
    project = createProject(`
      const { PLAN } = z.object({ PLAN: z.enum(['basic', 'pro']), API_URL: z.url(), PASSWORD: z.string() }).parse({ ...process.env });
      const schedules = Object.fromEntries(Object.entries({
        morning: env.STAGE === 'prod', noon: PLAN === 'pro', evening: env.CHAT_TOKEN, night: env.NIGHTLY === 'true', dawn: env.DAWN === '1',
      }).filter(([, isOn]) => isOn).map(([name]) => [name, { cron: '0 8 * * *', input: null }]));
      globalThis.logging = [env.TRACING_URL, env.NODE_ENV, env.NODE_COMPILE_CACHE];
      const settings = { schedules, memorySize: Number(env.MEMORY ?? 512), timeout: lk.seconds(Number(env.TIMEOUT ?? 60)) };`);
    expect(await project.build(shell)).toMatchObject({ code: 0, stderr: '' });
    return project.remove;
  }, 180_000);

  it.each<[string, Variables, RegExp]>([
    ['another stage', { STAGE: 'prod' }, /another stage.*: .*STAGE.*Run `lanekeeper build`/],
    ['another choice', { PLAN: 'pro' }, /another environment.*: MEMORY, NIGHTLY, PLAN, TIMEOUT\./],
    ['another number', { MEMORY: '2048' }, /another environment/],
    ["a switch that the build didn't have", { NIGHTLY: 'true' }, /another environment/],
    ['a switch that is 1', { DAWN: '1' }, /another stage.*: DAWN, STAGE\./],
    ['a number that is null', { MEMORY: null }, /is missing/],
    ['a missing number', { MEMORY: undefined }, /missing from `environment`: .*MEMORY/],
    ['a missing token that switches on a schedule', { CHAT_TOKEN: undefined }, /is missing/],
    ['another stage and an unknown URL', { STAGE: 'prod', API_URL: 'UNKNOWN' }, /another stage/],
  ])('is refused with %s', (_, changes, error) => {
    expect(project.plan({ ...own, ...changes })).toMatch(error);
  });

  it('is refused if one function has another value, or is the only one with a deciding value', () => {
    expect(project.plan(own, { PLAN: 'pro' })).toMatch(/another environment/);
    expect(project.plan({ ...own, PLAN: undefined }, { PLAN: 'basic' })).toMatch(/is missing/);
  });

  it('is refused if one function sets a deciding variable to null', () => {
    expect(project.plan(own, { MEMORY: null })).toMatch(/is null for a function: MEMORY/);
    expect(project.plan(own, { TIMEOUT: null, NIGHTLY: null, PASSWORD: null })).toBe('');
  });

  it.each<[string, Variables, Variables?]>([
    ['its own variables', {}],
    ['other secrets and URLs', { API_URL: 'UNKNOWN', PASSWORD: 'other', CHAT_TOKEN: 'other' }],
    ['variables that decide nothing', { LOG_LEVEL: 'info', TRACING_URL: 'https://t.example' }],
    ["a stage's name in a variable that decides nothing", { NODE_ENV: 'production' }],
    ['null for variables that decide nothing', { NIGHTLY: null, TRACING_URL: null }],
    ['no value for a variable that had its default', { TIMEOUT: undefined }],
    [
      'secrets for only one function',
      { PASSWORD: undefined, CHAT_TOKEN: undefined },
      { PASSWORD: 'other', CHAT_TOKEN: 'other' },
    ],
  ])('is accepted with %s', (_, changes, ofFunction) => {
    expect(project.plan({ ...own, ...changes }, ofFunction)).toBe('');
  });

  it('is accepted with another value for a variable that the user has exempted', () => {
    expect(project.plan(own, { PLAN: 'pro' })).toContain('list it in `unchecked_variables`');
    expect(project.plan(own, { PLAN: 'pro' }, ['PLAN'])).toBe('');
  });

  it('tries no variable on which Node.js itself acts', () => {
    const names = Object.keys(project.readRules());

    expect(names.filter((name) => name.startsWith('NODE_'))).toEqual(['NODE_ENV']);
  });

  it('stores no value, and no checksum of a secret or a URL', () => {
    const rules = project.readRules();

    for (const name of ['PASSWORD', 'CHAT_TOKEN', 'API_URL'])
      expect(rules[name].checksum).toBeNull();
    expect(JSON.stringify(rules)).not.toMatch(/staging|basic|hunter2|secret-1|none\.example/);
  });
});

describe('a config that', { timeout: 120_000 }, () => {
  async function build(code: string, env: Record<string, string>) {
    const project = createProject(code);
    onTestFinished(project.remove);
    return { ...project, ...(await project.build(env)) };
  }

  it('logs in on import never does so with a made-up password, and still has its stage checked', async () => {
    // The build blocks this process while it reads the config, so the config doesn't wait for an answer.
    const passwords: string[] = [];
    const server = createServer((socket) => socket.on('data', (data) => passwords.push(`${data}`)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());

    const { code, stderr, plan } = await build(
      `import { connect } from 'node:net';
      const { PASSWORD, STAGE } = env;
      await new Promise((resolve) => connect(${toFields(server.address())['port']}, '127.0.0.1').end(PASSWORD, resolve));
      const settings = { memorySize: STAGE === 'prod' ? 1024 : 512 };`,
      { PASSWORD: 'hunter2', STAGE: 'dev' },
    );

    expect({ code, passwords }).toEqual({ code: 0, passwords: ['hunter2'] });
    expect(stderr).toContain("Terraform can't fully check");
    expect(plan({ STAGE: 'prod' })).toMatch(/another stage/);
  });

  it.each([
    [
      'also has a switch that turns it off',
      'const { STAGE, DRY_RUN } = env; const isProd = STAGE === "prod" && !DRY_RUN;',
    ],
    [
      'needs a secret only there',
      'const isProd = env.STAGE === "prod"; if (isProd && !env.DSN) throw new Error("no DSN");',
    ],
    [
      'accepts only some names',
      'const isProd = z.string().regex(/^(prod|pr-\\d+)$/).parse(env.STAGE) === "prod";',
    ],
  ])('has a setting for prod, and %s, is refused for prod', async (_, code) => {
    const settings = 'const settings = { memorySize: isProd ? 1024 : 512 };';
    const { plan } = await build(`${code} ${settings}`, { STAGE: 'pr-12' });

    expect(plan({ STAGE: 'prod' })).toMatch(/another stage/);
    expect(plan({ STAGE: 'pr-13' })).toBe('');
  });

  it.each([
    [
      'requires each of them',
      `const need = (name) => env['APP_' + name.toUpperCase()] ?? process.exit(1);
      const [name, stage, tier] = ['name', 'stage', 'tier'].map(need);`,
    ],
    [
      'reads them from a copy',
      `const copy = { ...env };
      const [stage, tier] = ['stage', 'tier'].map((name) => copy['APP_' + name.toUpperCase()]);`,
    ],
    [
      'collects them by their prefix',
      `const entries = Object.entries(env).filter(([name]) => name.startsWith('APP_'));
      const { STAGE: stage, TIER: tier } = Object.fromEntries(entries.map(([name, value]) => [name.slice(4), value]));`,
    ],
  ])('computes the names of two variables, and %s, is refused for prod', async (_, code) => {
    const settings =
      "const settings = { memorySize: stage === 'prod' && tier === 'full' ? 1024 : 512 };";
    const shell = { APP_NAME: 'shop', APP_STAGE: 'pr-12', APP_TIER: 'full' };
    const { plan } = await build(`${code} ${settings}`, shell);

    expect(plan({ ...shell, APP_STAGE: 'prod' })).toMatch(/another stage/);
    expect(plan({ ...shell, APP_STAGE: 'pr-13' })).toBe('');
  });

  it.each([
    ['a comparison', 'const { STAGE, API_URL } = { ...env };'],
    [
      'a schema',
      `const schema = z.object({ STAGE: z.enum(['staging', 'prod']).default('staging'), API_URL: z.url().optional() });
      const { STAGE } = schema.parse(Object.assign({}, env));`,
    ],
  ])(
    'passes a copy of the variables to %s is refused for prod if the build had no stage',
    async (_, code) => {
      const settings = "const settings = { memorySize: STAGE === 'prod' ? 1024 : 512 };";
      const { plan } = await build(`${code} ${settings}`, {});

      expect(plan({ STAGE: 'prod' })).toMatch(/made for another/);
      expect(plan({ API_URL: 'https://api.example' })).toBe('');
    },
  );

  it("copies a large shell's variables isn't loaded again for each of them", async () => {
    const names = Array.from({ length: 500 }, (_, index) => `RUNNER_${index}`);

    const { code, readFile } = await build(
      `import { appendFileSync } from 'node:fs';
      appendFileSync(import.meta.dirname + '/loads', '.');
      const settings = { memorySize: { ...env }.STAGE === 'prod' ? 1024 : 512 };`,
      { STAGE: 'dev', ...Object.fromEntries(names.map((name) => [name, 'on'])) },
    );

    expect(code).toBe(0);
    expect(readFile('.lanekeeper/loads').length).toBeLessThan(names.length);
  });

  it.each([
    [
      'differs each time',
      'const settings = { memorySize: 512 + (process.pid % 9_000) }; globalThis.password = env.PASSWORD;',
    ],
    [
      'accepts only the right password',
      "if (Buffer.from(env.PASSWORD).toString('hex') !== '68756e74657232') throw new Error('wrong'); const settings = {};",
    ],
  ])('%s gets no checksum of a password', async (_, code) => {
    const { readRules } = await build(code, { PASSWORD: 'hunter2' });

    expect(readRules().PASSWORD).toMatchObject({ checksum: null, allowsOtherValues: true });
  });
});
