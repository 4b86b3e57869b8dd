import { devNull } from 'node:os';

/**
 * Removes the shell's profile, credentials, region and endpoint from this process, and so from its children. Only if
 * `TEST_EMULATOR` says that the endpoint is an emulator's does it stay, with credentials that AWS would refuse.
 */
export function ignoreAwsSetup(): void {
  const { AWS_ENDPOINT_URL: endpoint, TEST_EMULATOR: emulator } = process.env;
  const env = endpoint && emulator ? buildEmulatorEnv(endpoint) : buildEnvWithoutAws();
  for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
  Object.assign(process.env, env);
}

/**
 * Builds the environment of a child process that must not reach AWS. The SDK finds no credentials in it, neither in
 * variables nor in files or on the instance, and the CDK CLI fetches no notices and sends no telemetry.
 */
export function buildEnvWithoutAws(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('AWS_') && !/^LANEKEEPER_(EMULATOR|USE_PROXY)$/.test(name),
  );
  return {
    ...Object.fromEntries(inherited),
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    AWS_EC2_METADATA_DISABLED: 'true',
    CDK_DISABLE_CLI_TELEMETRY: 'true',
    CDK_DISABLE_VERSION_CHECK: 'true',
    CDK_NOTICES: 'false',
  };
}

/** Builds the environment of a child process that calls an emulator. */
export function buildClientEnv(endpoint: string): NodeJS.ProcessEnv {
  return { ...buildEmulatorEnv(endpoint), AWS_DEFAULT_REGION: 'us-east-1', CI: 'true' };
}

/** Emulators accept any credentials. */
export function buildEmulatorEnv(endpoint: string): NodeJS.ProcessEnv {
  return {
    ...buildEnvWithoutAws(),
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_REGION: 'us-east-1',
  };
}
