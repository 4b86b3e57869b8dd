import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { type Emulator, startEmulator } from './emulator.ts';
import { startMiniStack } from './ministack.ts';
import { ensureVenv } from './venv.ts';

/**
 * Starts LocalStack without Docker.
 *
 * LocalStack provides SQS, S3, Lambda and event source mappings. The plug-in in localexec/ forwards DynamoDB requests
 * to MiniStack and runs functions as Node processes.
 */
export async function startLocalStack(): Promise<Emulator> {
  const dynamodb = await startMiniStack();
  try {
    const gateway = await startGateway(dynamodb.endpoint);
    await loadDynamoDb(gateway.endpoint);
    return {
      ...gateway,
      assertLoopbackOnly() {
        gateway.assertLoopbackOnly();
        dynamodb.assertLoopbackOnly();
      },
      async stop() {
        await gateway.stop();
        await dynamodb.stop();
      },
    };
  } catch (error) {
    await dynamodb.stop();
    throw error;
  }
}

async function startGateway(dynamodbEndpoint: string): Promise<Emulator> {
  const python = await ensureVenv({
    name: 'localstack',
    requirements: join(import.meta.dirname, 'localstack.txt'),
    sources: {
      packages: ['crontab'],
      requirements: join(import.meta.dirname, 'localstack-build.txt'),
    },
  });
  return startEmulator({
    name: 'localstack',
    python,
    module: 'localstack.runtime.main',
    healthPath: '/_localstack/health',
    buildEnv: (port, folder) => ({
      ...buildOfflineEnv(port),
      PYTHONPATH: join(import.meta.dirname, 'localexec'),
      LAMBDA_RUNTIME_EXECUTOR: 'local',
      LOCALEXEC_NODE: process.execPath,
      LOCALEXEC_DDB: dynamodbEndpoint,
      PROVIDER_OVERRIDE_DYNAMODB: 'v2',
      PROVIDER_OVERRIDE_DYNAMODBSTREAMS: 'v2',
      CUSTOM_SSL_CERT_PATH: createCertificate(python, folder),
      FILESYSTEM_ROOT: folder,
      VOLUME_DIR: join(folder, 'volume'),
    }),
  });
}

/**
 * LocalStack loads a service at its first request, and answers a second one that arrives meanwhile with "no handler for
 * operation". Two test files begin by creating a table, so we send the first request ourselves.
 */
export async function loadDynamoDb(endpoint: string): Promise<void> {
  const headers = {
    'content-type': 'application/x-amz-json-1.0',
    'x-amz-target': 'DynamoDB_20120810.ListTables',
  };
  // If this fails, so will the caller's own requests, with a better error.
  await fetch(endpoint, { method: 'POST', headers, body: '{}' }).catch(() => {});
}

/** Builds the variables that keep LocalStack on the loopback interface and off the internet. */
function buildOfflineEnv(port: number): Record<string, string> {
  return {
    GATEWAY_LISTEN: `127.0.0.1:${port}`,
    LOCALSTACK_HOST: `127.0.0.1:${port}`,
    // By default, queue URLs have a host name that needs LocalStack's public DNS.
    SQS_ENDPOINT_STRATEGY: 'path',
    DNS_ADDRESS: '0',
    DISABLE_EVENTS: '1',
    SKIP_SSL_CERT_DOWNLOAD: '1',
    OVERRIDE_IN_DOCKER: '0',
  };
}

/** Creates a self-signed certificate, because LocalStack would otherwise download one. */
function createCertificate(python: string, folder: string): string {
  const file = join(folder, 'server.pem');
  execFileSync(python, [join(import.meta.dirname, 'localexec', 'certificate.py'), file]);
  return file;
}
