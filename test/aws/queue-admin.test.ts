import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MappingClient } from '../../lib/aws/mappings.ts';
import { createTestResources } from './support/resources.ts';

it('lists the event source mappings of a queue from all pages', async () => {
  const { settings } = await createTestResources();
  await using lambda = createServer((request, response) => {
    const page = request.url?.includes('Marker=next')
      ? { EventSourceMappings: [{ UUID: 'second' }] }
      : { EventSourceMappings: [{ UUID: 'first' }], NextMarker: 'next' };
    response.end(JSON.stringify(page));
  });
  await once(lambda.listen(0, '127.0.0.1'), 'listening');
  vi.stubEnv(
    'AWS_ENDPOINT_URL_LAMBDA',
    `http://127.0.0.1:${(lambda.address() as AddressInfo).port}`,
  );
  onTestFinished(() => void vi.unstubAllEnvs());

  const { mappings } = await new MappingClient({}).listForQueue(
    settings.targets?.['dead-letters'] ?? '',
  );

  expect(mappings.map(({ id }) => id)).toEqual(['first', 'second']);
});
