import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { installCondaPackage } from '../../../scripts/find-program.ts';
import { env as target } from '../../infra/company-stacks.ts';
import { alarmTopicArn } from './project.ts';

/** Runs a command of OpenTofu, and returns what it prints. */
export type Tofu = (...args: string[]) => Promise<string>;

// These are installed on import, where no test's timeout applies.
export const program = join(install('opentofu', '1.11.5'), 'bin/tofu');
const overrides = [overrideProvider('aws', '6.46.0'), overrideProvider('archive', '2.8.0')];

/** Initializes a folder with the real providers, which reach nothing but the emulator at `endpoint`. */
export async function initTofu(folder: string, endpoint: string): Promise<Tofu> {
  const env = {
    HOME: folder,
    // Each command loads the schema of all AWS resources, and by default Go spends a third of that time on garbage.
    GOGC: '400',
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: target.region,
    AWS_ACCESS_KEY_ID: target.account,
    AWS_SECRET_ACCESS_KEY: 'test',
    TF_CLI_ARGS: '-no-color',
    TF_INPUT: '0',
    TF_VAR_alarm_topic_arn: alarmTopicArn,
    AWS_ENDPOINT_URL_S3_CONTROL: 'http://s3-control.test',
    HTTP_PROXY: await startTagProxy(),
  };
  writeFileSync(
    join(folder, '.tofurc'),
    `provider_installation {\n dev_overrides {\n${overrides.join('\n')}\n}\n}\n`,
  );
  writeFileSync(
    join(folder, 'emulator.tf'),
    'provider "aws" {\n  s3_use_path_style = true\n  max_retries       = 2\n}\n',
  );

  const tofu: Tofu = async (...args) => {
    const options = { cwd: folder, env, maxBuffer: 2 ** 26, timeout: 480_000 };
    return (await promisify(execFile)(program, args, options)).stdout;
  };
  await tofu('get');
  return tofu;
}

/**
 * The provider reads a bucket's tags from S3 Control, at a host that starts with the account and so has no address.
 * This proxy answers that there are none. Requests to 127.0.0.1 bypass it, and it ends with the process.
 */
async function startTagProxy(): Promise<string> {
  const server = createServer((_, response) => response.end('<ListTagsForResourceResult/>'));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** With an override, OpenTofu asks no registry, and doesn't hash more than a gigabyte for each command. */
function overrideProvider(name: string, version: string): string {
  const folder = install(`terraform-provider-${name}`, version);
  const platform = `${process.platform}_${process.arch.replace('x64', 'amd64')}`;
  return `"hashicorp/${name}" = "${folder}/plugins/registry.terraform.io/hashicorp/${name}/${version}/${platform}"`;
}

function install(name: string, version: string): string {
  const folder = installCondaPackage(name, version);
  if (folder === undefined)
    throw new Error(`${name} comes from conda-forge. Install micromamba or conda, and try again`);
  return folder;
}
