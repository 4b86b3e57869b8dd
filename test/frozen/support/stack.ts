import type { LocalParts } from '../../../lib/local/assemble.ts';
import type { LocalEnvironment, LocalSettings } from '../../../lib/local/local-environment.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

/** An app that runs in memory, and the services below it. */
export interface Stack extends AsyncDisposable {
  readonly local: LocalEnvironment<string>;
  readonly parts: LocalParts;
  /** Runs a command of `lanekeeper`, and returns its standard output. It throws unless the command succeeds. */
  run(line: string): Promise<string>;
}

export function startStack(settings: LocalSettings<string, 'manual'>): Stack {
  const { local, parts, source } = startLocalSource(settings);
  // To keep tests apart, `startLocal` puts a random prefix before the keys in PostgreSQL. A deployment has no prefix.
  for (const host of settings.postgres?.['~database'].localHosts ?? [])
    Object.assign(host, { keyPrefix: '' });
  return {
    local,
    parts,
    async run(line) {
      const { code, stdout, stderr } = await createCli(source)(line);
      if (code !== 0) throw new Error(`lanekeeper ${line} ended with ${code}:\n${stdout}${stderr}`);
      return stdout;
    },
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}
