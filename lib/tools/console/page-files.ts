import { readdir, readFile } from 'node:fs/promises';
import { getMimeType } from 'hono/utils/mime';

/** Returns the files of the page by name. The package contains them, and in the repository they are bundled first. */
export async function loadPageFiles() {
  const isSource = import.meta.url.endsWith('.ts');
  const files = isSource
    ? await (await import('./bundle-page.ts')).bundlePage()
    : await readBuild();
  return new Map(
    files.map(({ name, contents }) => [
      name,
      { contentType: getMimeType(name) ?? 'text/plain', body: new Uint8Array(contents) },
    ]),
  );
}

async function readBuild() {
  const folder = new URL('./page/', import.meta.url);
  const names = await readdir(folder);
  return Promise.all(
    names.map(async (name) => ({ name, contents: await readFile(new URL(name, folder)) })),
  );
}
