// Stands for your own build. Run it in the project's root, after `lanekeeper build`.
import { cpSync } from 'node:fs';
import { build } from 'esbuild';

await build({
  entryPoints: ['functions/export/api.ts'],
  outfile: 'infra/terraform/dist/api/index.mjs',
  bundle: true,
  minify: true,
  keepNames: true,
  sourcemap: true,
  format: 'esm',
  platform: 'node',
  target: 'node24',
  mainFields: ['module', 'main'],
  // In this repository, `lanekeeper` must lead to its sources. Your own project doesn't need this.
  conditions: ['lanekeeper-source', 'module'],
  // Lambda provides the SDK's clients, but not @smithy/*.
  external: ['@aws-sdk/*'],
  // Bundled CommonJS packages call `require`, which an ES module lacks.
  banner: {
    js: "globalThis.require ??= process.getBuiltinModule('node:module').createRequire(import.meta.url);",
  },
});

// Terraform uploads a function's whole folder, so the export job finds these files beside its code.
for (const name of ['cars.json', 'movies.json', 'seattle-weather.csv'])
  cpSync(
    `node_modules/vega-datasets/data/${name}`,
    `.lanekeeper/build/job-export/datasets/${name}`,
  );
