// The folder starter/ has the code that `lanekeeper init` has written into users' projects. `npm run types` compiles
// it, `npm test` runs its own test, and this file synthesizes its stack.

import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Template } from 'aws-cdk-lib/assertions';
import { expect, it, onTestFinished } from 'vitest';

const folder = join(import.meta.dirname, 'starter');

it('synthesizes the frozen copy of the starter, and bundles its functions', () => {
  const outdir = mkdtempSync(join(tmpdir(), 'frozen-starter-'));
  onTestFinished(() => rmSync(outdir, { recursive: true }));
  const { context } = JSON.parse(readFileSync(join(folder, 'cdk.json'), 'utf8'));

  execFileSync(process.execPath, ['--conditions=lanekeeper-source', 'infra/app.ts'], {
    cwd: folder,
    env: { ...process.env, CDK_OUTDIR: outdir, CDK_CONTEXT_JSON: JSON.stringify(context) },
    stdio: 'pipe',
  });

  const json = readFileSync(join(outdir, 'lanekeeper-starter.template.json'), 'utf8');
  expect(Template.fromString(json).findOutputs('OrdersQueueUrl')).toEqual({
    OrdersQueueUrl: { Value: { Ref: expect.stringMatching(/^LanekeeperQueueorders/) } },
  });
  const bundles = globSync(join(outdir, 'asset.*/index.mjs'))
    .map((path) => readFileSync(path, 'utf8'))
    .filter((code) => code.includes('messages in this batch'));
  expect(bundles, "the queue's and the job's function have the middleware").toHaveLength(2);
});
