import { hasPostgres, hasTenants } from '../operations/catalog.ts';
import { operations } from '../operations/declarations/index.ts';
import { describeOperation } from '../operations/operation.ts';
import type { Memory, Source } from '../operations/source.ts';

/** What a console shows: `lanekeeper dev` or a deployment. */
export interface ConsoleSource {
  /** Every request calls this, because a reload of `dev` replaces the source. */
  getSource(): Source;
  /** Without this, the server refuses every action. */
  readonly canWrite: boolean;
  readonly account?: string | undefined;
  readonly region?: string | undefined;
  /** Only `dev` reloads code. */
  getLoadState?(): {
    /** When the running code was loaded. */
    readonly loadedAt: number | undefined;
    /** Why the newest code could not be loaded. The last good code keeps running. */
    readonly loadError: string | undefined;
  };
  /** Only services in memory can list their waiting messages and their tables. */
  readonly memory?: Memory | undefined;
}

export type SourceDescription = ReturnType<typeof describeSource>;

/** Returns the facts that all pages need, such as those in the header. */
export function describeSource(consoleSource: ConsoleSource) {
  const { canWrite, account, region, memory } = consoleSource;
  const { kind, name, catalog, checks, program, configPath, commandOptions, database } =
    consoleSource.getSource();
  const { loadedAt, loadError } = consoleSource.getLoadState?.() ?? {};
  const abilities = {
    canWrite,
    canSubmit: checks !== undefined,
    hasPostgres: database !== undefined || hasPostgres(catalog),
    hasTenants: hasTenants(catalog),
    isInMemory: memory !== undefined,
    /** The page then asks for inputs, outputs, failure messages and bodies only after a click. */
    isDataHidden: kind === 'deployment',
  };
  const commandStyle = { program, configPath, commandOptions };
  const facts = { kind, name, account, region, catalog, commandStyle, loadedAt, loadError };
  return { ...facts, ...abilities, operations: operations.map(describeOperation) };
}
