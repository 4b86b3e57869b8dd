import { basename, dirname } from 'node:path';
import { createToken } from '../../console/access.ts';
import { startConsoleServer } from '../../console/server.ts';
import type { ConsoleSource } from '../../console/source.ts';
import { DevServer, type DevSettings } from '../../dev/dev.ts';
import { MemoryServices } from '../../dev/memory/memory-services.ts';
import { createServiceRoutes } from '../../dev/memory/routes.ts';
import type { Services } from '../../dev/services.ts';

export interface DevConsoleSettings extends Omit<DevSettings, 'services'> {
  /** @default the services are in memory, and share the console's port */
  readonly emulator?: Services | undefined;
  /** @default a free one */
  readonly port?: number | undefined;
  /** @default a new random one */
  readonly token?: string | undefined;
}

export interface RunningDev extends AsyncDisposable {
  readonly server: DevServer;
  /** The console's address. */
  readonly url: string;
}

/**
 * Starts all parts of `lanekeeper dev`: the services, the console, and then the workers.
 *
 * @throws Failure `port-taken`, or as {@link DevServer.start} does
 */
export async function startDevWithConsole(settings: DevConsoleSettings): Promise<RunningDev> {
  const { emulator, port = 0, token = createToken() } = settings;
  const services = emulator ?? new MemoryServices(settings.emit);
  const memory = services instanceof MemoryServices ? services : undefined;
  const server = new DevServer({ ...settings, services });
  const name = basename(dirname(settings.config));
  const source: ConsoleSource = {
    getSource: () => server.createSource(name),
    getLoadState: () => server.getLoadState(),
    canWrite: true,
    memory,
  };
  const routes = memory && createServiceRoutes(memory, token, source.getSource);

  let httpServer: Awaited<ReturnType<typeof startConsoleServer>> | undefined;
  // The workers need the services to return their unfinished work, so they stop first.
  async function stop(): Promise<void> {
    await server[Symbol.asyncDispose]();
    await httpServer?.[Symbol.asyncDispose]();
    memory?.[Symbol.dispose]();
  }
  try {
    httpServer = await startConsoleServer(source, { port, token, ...(routes && { routes }) });
    if (memory) memory.url = httpServer.url;
    await server.start();
    return { server, url: httpServer.url, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
