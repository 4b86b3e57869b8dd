// The sample's stack, with one more job for the tests of debouncing and dynamic schedules. A stack of their own would need
// a second deployment.

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { App, aws_iam as iam, aws_lambda as lambda, type Stack } from 'aws-cdk-lib';
import { ShopStack } from '../../../infra/shop-stack.ts';
import type { Lanekeeper } from '../../../lib/infra/index.ts';
import { sourceMapEnvironment } from '../../../lib/plan/environment.ts';
import { callsFile, stackName } from './stack.ts';

// This must come before the change of directory, because the CDK CLI passes a relative path.
const app = new App({ outdir: resolve(process.env['CDK_OUTDIR'] ?? 'cdk.out') });
const root = process.cwd();
// `ShopStack` reads the config in the current directory.
process.chdir(writeExtendedSample());
// With a short timeout, killed workers are replaced quickly.
prepareBurst(
  new ShopStack(app, stackName, { stage: 'dev', environment: { TIMEOUT_SECONDS: '10' } }),
);
// After a slow synthesis, CDK also writes its performance counters, to a relative path.
process.chdir(root);
app.synth();

/** Returns a folder with the sample's functions, and with a config that also has the debounced job. */
function writeExtendedSample(): string {
  const folder = resolve('cdk.out/extended-sample');
  const config = `
    import sample from '../../lanekeeper.config.ts';
    import { indexJob } from '../../test/project/deployed/index-job.ts';
    export default { ...sample, jobs: [...sample.jobs, indexJob] };`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  symlinkSync(resolve('functions'), join(folder, 'functions'));
  writeFileSync(join(folder, 'lanekeeper.config.ts'), config);
  return folder;
}

/** Adds what burst.ts needs: a role for the submitter, a paused queue, and the recording of requests. */
function prepareBurst(stack: Stack): void {
  const lanekeeper = stack.node.findChild('Lanekeeper') as Lanekeeper;
  const submitter = new iam.Role(stack, 'Submitter', { assumedBy: new iam.AccountRootPrincipal() });
  lanekeeper.grantSubmit(submitter, ['index']);

  for (const construct of lanekeeper.node.findAll())
    if (construct instanceof lambda.CfnEventSourceMapping && construct.node.path.includes('index'))
      construct.enabled = false;

  const recorder = join(import.meta.dirname, 'record-requests.ts');
  for (const name of ['index', 'relay', 'timer', 'schedules'])
    lanekeeper
      .function(name)
      .addEnvironment('NODE_OPTIONS', `${sourceMapEnvironment.NODE_OPTIONS} --import "${recorder}"`)
      .addEnvironment('CALLS_FILE', callsFile);
}
