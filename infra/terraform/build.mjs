// Stands for your own build. It bundles each file in functions/ into dist/NAME/index.mjs, where Terraform finds it.
import { build } from 'esbuild';

await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ['functions/*.ts'],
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
