import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createManifest } from '../../../lib/plan/manifest.ts';
import { createPlan } from '../../../lib/plan/plan.ts';
import { defineEmptyJob, toProject } from '../../infra/stacks.ts';
import { compileCacheEnv, unreachableEndpoint } from '../../support/cli.ts';
import { copySample } from '../terraform/project.ts';

const guide = readFileSync('docs/guides/deploy-with-terraform.md', 'utf8');
const [, snippet = ''] = /```sh\n(export STAGE=[^`]+)```/.exec(guide) ?? [];

/** The module's output `cli_environment` has the variables of the manifest's `commandLine`. */
const { commandLine } = createManifest(createPlan(toProject({ jobs: [defineEmptyJob('export')] })));

/** Shell functions stand in for both programs. `npx --no-install lanekeeper` runs the sources. */
const programs = `
  npx() { shift 2; "${process.execPath}" --conditions=lanekeeper-source "${resolve('lib/tools/cli/main.ts')}" "$@"; }
  terraform() {
    case "$1" in
      apply) [ "$ANSWER" = yes ] ;;
      output) echo "export LANEKEEPER_BUCKET='shop-$STAGE'" ;;
    esac
  }`;

/** Runs the snippet and then a command, in a shell that still has the variables of staging. */
function runAfterSnippet(
  command: string,
  { answer = 'yes', isConfigBroken = false, variables = {} },
) {
  const cwd = copySample();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  if (isConfigBroken) writeFileSync(join(cwd, 'lanekeeper.config.ts'), 'throw new Error("no");');
  const env = {
    ...compileCacheEnv,
    PATH: process.env['PATH'],
    ANSWER: answer,
    AWS_ENDPOINT_URL: unreachableEndpoint,
    ...commandLine.environment,
    ...variables,
  };
  return spawnSync('sh', ['-c', `${programs}\n${snippet}${command}`], {
    cwd,
    env,
    encoding: 'utf8',
  });
}

describe('the snippet for stages in "Deploy with Terraform"', () => {
  it.each([
    ['a failed build', { isConfigBroken: true }],
    ['a refused apply', { answer: 'no' }],
  ])('lets no command reach the earlier stage after %s', (_, settings) => {
    const { status, stderr } = runAfterSnippet(
      'npx --no-install lanekeeper jobs submit export a',
      settings,
    );

    expect(stderr).toMatch(/^resources-unnamed: /m);
    expect(status).toBe(2);
  });

  it('leaves only the variables of the stage that it has deployed, and none of dev', () => {
    const variables = { LANEKEEPER_DEV: unreachableEndpoint };

    const { stdout } = runAfterSnippet('env', { variables });

    expect(stdout.match(/^LANEKEEPER_.*/gm)).toEqual(['LANEKEEPER_BUCKET=shop-prod']);
  });
});
