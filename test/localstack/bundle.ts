import { build, type Rolldown } from 'vite';
import { getBuiltInEntry } from '../../lib/plan/own-files.ts';
import { readProject } from '../../lib/plan/read-project.ts';

/** Bundles the sample's job, its consumer or built-in functions. The bundle includes the SDK, because only the real Lambda runtime provides it. */
export async function bundleFunctions(
  names: readonly string[],
): Promise<ReadonlyMap<string, Uint8Array>> {
  const { entries } = readProject('lanekeeper.config.ts');
  const findEntry = (name: string) => entries[name] ?? getBuiltInEntry(name);
  const result = await build({
    configFile: false,
    logLevel: 'warn',
    ssr: { noExternal: true, resolve: { conditions: ['lanekeeper-source', 'module', 'node'] } },
    build: {
      ssr: true,
      write: false,
      target: 'node24',
      rolldownOptions: {
        input: Object.fromEntries(names.map((name) => [name, findEntry(name)])),
        output: { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
      },
    },
  });
  const chunks = [result]
    .flat()
    .flatMap((item) => ('output' in item ? item.output : []))
    .filter((item): item is Rolldown.OutputChunk => item.type === 'chunk');
  return new Map(chunks.map(({ fileName, code }) => [fileName, Buffer.from(code)]));
}
