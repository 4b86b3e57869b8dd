import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Metafile } from 'esbuild';

const pageFolder = fileURLToPath(new URL('./page/', import.meta.url));

/**
 * Bundles the page with its libraries and its font. This needs the development dependencies, so only the repository can
 * do it.
 */
export async function bundlePage() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: pageFolder,
    entryPoints: ['main.tsx', 'main.css', 'index.html', 'logo.svg'],
    loader: { '.html': 'copy', '.svg': 'copy', '.woff2': 'file' },
    assetNames: '[name]',
    outdir: 'bundle',
    format: 'esm',
    target: 'es2023',
    bundle: true,
    minify: true,
    legalComments: 'none',
    banner: { js: '// licences.txt has the licences of the libraries in this file.' },
    metafile: true,
    write: false,
  });
  return [
    ...outputFiles.map(({ path, contents }) => ({ name: basename(path), contents })),
    { name: 'licences.txt', contents: Buffer.from(await collectLicences(metafile)) },
  ];
}

/** The licences of the bundled packages require that each copy includes their text. */
async function collectLicences({ inputs }: Metafile): Promise<string> {
  const folders = new Set(
    Object.keys(inputs).flatMap((path) => path.match(/.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []),
  );
  const texts = [...folders].sort().map(async (folder) => {
    const licence = await readFile(join(pageFolder, folder, 'LICENSE'), 'utf8');
    return `# ${folder.replace(/.*node_modules\//, '')}\n\n${licence}`;
  });
  return (await Promise.all(texts)).join('\n\n');
}
