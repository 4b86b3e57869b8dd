import { build } from 'esbuild';
import { resolveBundling } from '../../lib/infra/lambda/bundling.ts';

export interface Bundle {
  readonly path: string;
  readonly bytes: number;
}

/** Bundles code with the options that lanekeeper/infra gives CDK, without the SDK that Lambda provides. */
export async function createBundle(code: string, path: string): Promise<Bundle> {
  const options = resolveBundling({}, 'the benchmark');
  const { metafile } = await build({
    stdin: { contents: code, resolveDir: process.cwd(), loader: 'ts' },
    outfile: path,
    bundle: true,
    platform: 'node',
    conditions: ['lanekeeper-source', 'module'],
    // CDK's types leave every option optional, and esbuild's types don't accept `undefined`.
    minify: options.minify ?? false,
    keepNames: options.keepNames ?? false,
    sourcemap: options.sourceMap ?? false,
    sourcesContent: options.sourcesContent ?? true,
    format: options.format ?? 'cjs',
    target: options.target ?? [],
    mainFields: options.mainFields ?? ['main', 'module'],
    external: options.externalModules ?? [],
    banner: { js: options.banner ?? '' },
    metafile: true,
  });
  const output = Object.values(metafile.outputs).find(({ entryPoint }) => entryPoint);
  return { path, bytes: output?.bytes ?? Number.NaN };
}
