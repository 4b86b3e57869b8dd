/**
 * The last step of `npm run build`: adds CommonJS to the declarations that the compiler wrote into dist/cjs.
 * Only tools such as Jest load these files. Node and bundlers get the ES modules even for `require`, so a process has one copy.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { build, type Plugin } from 'esbuild';

const keepImports: Plugin = {
  name: 'keep-imports',
  setup({ onResolve }) {
    onResolve({ filter: /./ }, ({ kind, path }) =>
      kind === 'entry-point' ? undefined : { path: path.replace(/\.ts$/, '.js'), external: true },
    );
  },
};

/** Files that are found relative to a module, such as the built-in functions, exist only among the ES modules. */
const esModuleUrl = `require('node:url').pathToFileURL(__filename).href.replace(/(.*)\\/cjs\\//, '$1/')`;

await build({
  entryPoints: globSync('lib/**/*.ts', { exclude: ['lib/{tools,aws/functions}/**'] }),
  outdir: 'dist/cjs',
  format: 'cjs',
  platform: 'node',
  target: 'node22',
  bundle: true,
  // Jest supports `import()` only behind a flag.
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'esModuleUrl' },
  banner: { js: `'use strict';\nconst esModuleUrl = ${esModuleUrl};` },
  plugins: [keepImports],
});
writeFileSync('dist/cjs/package.json', '{ "type": "commonjs", "sideEffects": false }\n');

// Both formats share their declarations. With two sets, a job from an ES module would not fit a CommonJS stack.
const entryPoints: Record<string, string | { default: string; require: string }> = JSON.parse(
  readFileSync('package.json', 'utf8'),
).exports;
for (const files of Object.values(entryPoints)) {
  if (typeof files === 'string') continue;
  const path = posix.relative(posix.dirname(files.default), files.require);
  writeFileSync(files.default.replace(/\.js$/, '.d.ts'), `export * from './${path}';\n`);
}
