// Collects the default of `onAws`'s `maxSockets`, by sending many requests to a server on this machine.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createTables, defineTable } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import * as v from 'valibot';
import { onTestFinished, vi } from 'vitest';
import { valueFact } from './surface-file.ts';

const wallets = defineTable({
  name: 'wallets',
  item: v.object({ id: v.string() }),
  partitionKey: 'id',
});

export async function collectClientDefaults(): Promise<string[]> {
  let [started, answered, peak] = [0, 0, 0];
  // We count a request when the client creates it, because its arrival at the server depends on timing.
  const countRequest = (): void => {
    peak = Math.max(peak, ++started - answered);
  };
  await using server = createServer((request, response) => {
    answered++;
    request.resume();
    response.setHeader('connection', 'close').end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  subscribe('http.client.request.created', countRequest);
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, 'test');
  vi.stubEnv('AWS_REGION', 'eu-west-1');
  onTestFinished(() => {
    unsubscribe('http.client.request.created', countRequest);
    vi.unstubAllEnvs();
  });

  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const tables = createTables(onAws({ endpoint, tables: { wallets: 'wallets' } }));
  // The first request loads the SDK, so that the others can start without waiting for I/O.
  await tables.get(wallets, { id: 'first' });
  await Promise.all(Array.from({ length: 60 }, (_, i) => tables.get(wallets, { id: `id-${i}` })));
  return [valueFact('onAws', 'maxSockets', peak)];
}
