import { once } from 'node:events';
import { SQSClient } from '@aws-sdk/client-sqs';
import { serve } from '@hono/node-server';
import { vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import type { Backend } from '../../../lib/core/ports/backend.ts';
import { resolveTable, type TableReference } from '../../../lib/core/ports/table.ts';
import { describeDefinitions } from '../../../lib/plan/config/describe-config.ts';
import { createTopology, type PlannedQueue } from '../../../lib/plan/topology.ts';
import type { DevEvent } from '../../../lib/tools/dev/events.ts';
import { MemoryServices } from '../../../lib/tools/dev/memory/memory-services.ts';
import { createServiceRoutes } from '../../../lib/tools/dev/memory/routes.ts';

export const emptyPlan = createTopology(describeDefinitions({}), { engine: true });

/** Serves the services of `lanekeeper dev` without workers, so that all messages stay in their queues. */
export async function serveServices() {
  const events: DevEvent[] = [];
  const services = new MemoryServices((event) => events.push(event));
  const { fetch } = createServiceRoutes(services, 'token', () => {
    throw new Error('these tests have no project');
  });
  const server = serve({ fetch, hostname: '127.0.0.1', port: 0, overrideGlobalObjects: false });
  await once(server, 'listening');
  services.url = `http://127.0.0.1:${Object(server.address()).port}/token/`;
  return {
    services,
    events,
    backend: openBackend(services.url),
    deploy: ({
      queues = [],
      tables = [],
    }: {
      queues?: PlannedQueue[];
      tables?: TableReference[];
    }) =>
      services.deploy({
        ...emptyPlan,
        queues: [...queues, ...emptyPlan.queues],
        tables: tables.map((table) => ({ ...resolveTable(table), hasExpiringRows: false })),
      }),
    async [Symbol.asyncDispose]() {
      services[Symbol.dispose]();
      await server[Symbol.asyncDispose]();
    },
  };
}

/** Calls `onAws()` as an app does that has this value in `LANEKEEPER_DEV`. */
export function openBackend(url: string, otherVariables: Record<string, string> = {}): Backend {
  const variables = { ...otherVariables, LANEKEEPER_DEV: url };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  try {
    return onAws({ observe: () => {} });
  } finally {
    vi.unstubAllEnvs();
  }
}

/** The SDK sends each request to the URL of its queue. */
export function createSqsClient(): SQSClient {
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  // Otherwise the SDK would warn at each request that this is not the endpoint of the region.
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  return new SQSClient({ region: 'us-east-1', credentials, logger });
}
