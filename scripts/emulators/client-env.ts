import { devNull } from 'node:os';

/**
 * Builds the environment of a child process that must not reach AWS. The SDK finds no credentials in it, neither in
 * variables nor in files or on the instance, and the CDK CLI fetches no notices and sends no telemetry.
 */
export function buildEnvWithoutAws(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('AWS_') && name !== 'LANEKEEPER_EMULATOR',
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

/** Builds the environment of a child process that calls an emulator. Emulators accept any credentials. */
export function buildClientEnv(endpoint: string): NodeJS.ProcessEnv {
  return {
    ...buildEnvWithoutAws(),
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_REGION: 'us-east-1',
    AWS_DEFAULT_REGION: 'us-east-1',
    CI: 'true',
  };
}
