// Plans the module's variables without its resources. Such a plan needs no provider, which takes seconds to load.

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { program } from './tofu.ts';

const variablesFile = 'infra/terraform/modules/lanekeeper/variables.tf';

/**
 * Returns the error, or an empty text.
 *
 * @param cwd - a project in which `lanekeeper build` has run
 * @param settings - the module's arguments in HCL, besides `name` and `build_dir`. They may use `terraform_data.api`
 */
export function planVariables(cwd: string, settings: string): string {
  mkdirSync(join(cwd, 'module'), { recursive: true });
  copyFileSync(variablesFile, join(cwd, 'module/variables.tf'));
  writeFileSync(
    join(cwd, 'module/main.tf'),
    `locals { manifest = jsondecode(file("\${var.build_dir}/manifest.json")) }`,
  );
  writeFileSync(
    join(cwd, 'main.tf'),
    `resource "terraform_data" "api" {}
    module "lanekeeper" {
      source    = "./module"
      name      = "shop"
      build_dir = ".lanekeeper/build"
      ${settings}
    }`,
  );
  const run = (command: string) =>
    spawnSync(program, [command, '-no-color'], { cwd, env: { HOME: cwd }, encoding: 'utf8' });
  run('get');
  const { status, stderr } = run('plan');
  return status === 0 ? '' : `refused: ${stderr.replace(/\s+/g, ' ')}`;
}
