import { join } from 'node:path';
import { type Emulator, startEmulator } from './emulator.ts';
import { ensureVenv } from './venv.ts';

// This runs on import, where no test's timeout applies.
const python = await ensureVenv({
  name: 'ministack',
  requirements: join(import.meta.dirname, 'ministack.txt'),
});

/** Starts MiniStack, which has SQS, DynamoDB with streams, and S3 in one process. */
export async function startMiniStack(): Promise<Emulator> {
  return startEmulator({
    name: 'ministack',
    python,
    module: 'ministack',
    healthPath: '/',
    buildEnv: (port, folder) => ({
      BIND_HOST: '127.0.0.1',
      MINISTACK_HOST: '127.0.0.1',
      GATEWAY_PORT: String(port),
      // By default, MiniStack opens port 8883 on all interfaces.
      IOT_MTLS_ENABLED: '0',
      STATE_DIR: join(folder, 'state'),
      S3_DATA_DIR: join(folder, 's3'),
    }),
  });
}
