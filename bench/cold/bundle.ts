import { build } from 'esbuild';

export interface Bundle {
  readonly path: string;
  readonly bytes: number;
}

/** Lets bundled CommonJS packages call `require` inside an ES module. */
const requireShim =
  "import{createRequire}from'node:module';const require=createRequire(import.meta.url);";

/** Bundles code with the options that lanekeeper/infra gives CDK, without the SDK that Lambda provides. */
export async function createBundle(code: string, path: string): Promise<Bundle> {
  const { metafile } = await build({
    stdin: { contents: code, resolveDir: process.cwd(), loader: 'ts' },
    outfile: path,
    bundle: true,
    minify: true,
    keepNames: true,
    sourcemap: true,
    sourcesContent: false,
    format: 'esm',
    platform: 'node',
    target: 'node24',
    mainFields: ['module', 'main'],
    conditions: ['lanekeeper-source', 'module'],
    external: ['@aws-sdk/*'],
    banner: { js: requireShim },
    metafile: true,
  });
  const output = Object.values(metafile.outputs).find(({ entryPoint }) => entryPoint);
  return { path, bytes: output?.bytes ?? Number.NaN };
}
