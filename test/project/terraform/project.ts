import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect } from 'vitest';
import { arn } from '../../infra/company-stacks.ts';
import { runCli } from '../../support/cli.ts';

export const alarmTopicArn = arn('sns', 'on-call');

/** Copies the sample into a temporary folder, in which `lanekeeper` stands for the sources of this repository. */
export function copySample(): string {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-sample-'));
  // The state of a real deployment must never get into a test.
  const filter = (path: string) => !/\.terraform|\.tfstate|\.lanekeeper/.test(path);
  for (const path of ['lanekeeper.config.ts', 'functions', 'infra/terraform'])
    cpSync(path, join(folder, path), { recursive: true, filter });
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  const paths = {
    lanekeeper: [resolve('lib/index.ts')],
    'lanekeeper/*': [resolve('lib/*/index.ts'), resolve('lib/core/*/index.ts')],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: { paths } }));
  return folder;
}

/** Runs both builds of the guide. */
export async function buildProject(folder = copySample()): Promise<string> {
  expect(await runCli(['build'], { cwd: folder })).toMatchObject({ code: 0, stderr: '' });
  execFileSync(process.execPath, ['infra/terraform/build.mjs'], { cwd: folder });
  return folder;
}

/** Gives the config three more jobs, a queue and PostgreSQL, with each setting that has an effect on the deployment. */
export function extendConfig(folder: string): void {
  const definitions = `
    import { allowSchedules, defineJob, defineQueue, defineTable, hours, minutes } from 'lanekeeper';
    import { onAws } from 'lanekeeper/aws';
    import { createPostgres } from 'lanekeeper/postgres';
    import * as z from 'zod';
    import { payout } from './functions/payouts/payout.ts';

    const item = z.object({ id: z.number() });
    const accounts = defineTable({ name: 'accounts', item, partitionKey: { name: 'id', type: 'number' } });
    export const postgres = createPostgres({ connect() {}, targets: { sales: item } }, onAws());
    export const invoice = defineJob({
      name: 'invoice',
      input: z.null(),
      uses: [accounts, payout],
      group: () => 'all',
      limit: { concurrency: 3 },
      schedules: { nightly: { cron: '0 2 * * *', input: () => null, overlap: 'skip' } },
      dynamicSchedules: allowSchedules({ overlap: 'skip' }),
      timeout: minutes(5),
      memorySize: 1024,
      run: (job) => job.commit('open', [{ put: accounts, item: { id: 7 } }]),
    });
    export const archive = defineJob({ name: 'archive', input: z.null(), timeout: hours(2), runOn: 'container', async run() {} });
    export const reindex = defineJob({ name: 'reindex', input: item, debounce: { key: ({ id }) => String(id), quiet: minutes(1), maxWait: hours(1) }, async run() {} });
    export const sales = defineQueue({ name: 'sales', fifo: false, schema: item, uses: [accounts.readOnly, invoice, reindex, postgres], async handle() {} });`;
  const config = `
    import { catalogue } from './functions/export/catalogue.ts';
    import { exportJob } from './functions/export/job.ts';
    import { requests } from './functions/export/queue.ts';
    import { payout } from './functions/payouts/payout.ts';
    import { archive, invoice, postgres, reindex, sales } from './more.ts';
    export default { postgres, jobs: [exportJob, payout, invoice, archive, reindex], queues: [requests, sales], consumers: [catalogue] };`;
  writeFileSync(join(folder, 'more.ts'), definitions);
  writeFileSync(join(folder, 'lanekeeper.config.ts'), config);
}
