// Bundles each file in functions/ into dist/NAME/index.mjs, where Terraform and SAM find it.
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const builtIn = ['canary', 'doctor', 'relay', 'sweeper', 'timer'].map((name) =>
  fileURLToPath(import.meta.resolve('lanekeeper/infra')).replace(
    /index(\.\w+)$/,
    `functions/${name}$1`,
  ),
);

await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['functions/*.ts', ...builtIn],
  outdir: 'dist',
  entryNames: '[name]/index',
  outExtension: { '.js': '.mjs' },
  bundle: true,
  minify: true,
  sourcemap: true,
  format: 'esm',
  platform: 'node',
  target: 'node24',
  mainFields: ['module', 'main'],
  // Lambda provides the SDK's clients, but not @smithy/*.
  external: ['@aws-sdk/*'],
  // Bundled CommonJS packages call `require`, which an ES module lacks.
  banner: {
    js: "globalThis.require ??= process.getBuiltinModule('node:module').createRequire(import.meta.url);",
  },
});
