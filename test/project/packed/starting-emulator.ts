import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { onTestFinished } from 'vitest';
import type { Emulator } from '../../../scripts/emulators/emulator.ts';

/**
 * Returns an endpoint at which the emulator seems to be still starting. It closes the first three connections, which
 * uses up the AWS SDK's own attempts, and passes all later ones on.
 */
export async function delayStart({ endpoint }: Emulator): Promise<string> {
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    if (connections <= 3) socket.destroy();
    else pipeline(socket, connect(Number(new URL(endpoint).port), '127.0.0.1'), socket, () => {});
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
