import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { roundTo, sum } from '../measure.ts';
import { type Bundle, createBundle, sdkPackages } from './bundle.ts';

const reexport = (file: string) => `export { handler } from './${file}';`;

/** Does what the generated entry of a definition does. */
const wrap = (name: string, file: string) => `
  import wrap from './functions/lambda.ts';
  import { ${name} } from './functions/export/${file}';
  export const handler = wrap(${name});`;

const entries = {
  'a small worker': reexport('bench/cold/worker.ts'),
  "the sample's worker": wrap('exportJob', 'job.ts'),
  "the sample's API": reexport('functions/export/api.ts'),
  "the sample's consumer": wrap('catalogue', 'catalogue.ts'),
};

/** A bundled file belongs to the first category whose pattern matches its path. */
const categories = Object.entries({
  'logs, metrics, traces':
    /@aws-lambda-powertools\/|invoke-store|@opentelemetry\/|^lib\/(telemetry|opentelemetry)\//,
  lanekeeper: /^lib\/|\/(ulid|canonicalize)\//,
  'schema, middy': /\/(valibot|@middy)\//,
  "the SDK's HTTP": /\/@smithy\//,
  'sample, parsers': /./,
});

/** Measures each function in kB, in total and by category. */
export async function measureSizes(folder: string): Promise<object> {
  const rows: Record<string, object> = {};
  for (const [name, code] of Object.entries(entries)) {
    const withoutSdk = await createBundle(code, join(folder, 'index.mjs'), sdkPackages);
    const withSdk = await createBundle(code, join(folder, 'with-sdk.mjs'), []);
    rows[name] = {
      'without the SDK': toKilobytes(withoutSdk.bytes),
      ...sumByCategory(withoutSdk),
      zipped: measureZipped(withoutSdk.path),
      'source map, zipped': measureZipped(`${withoutSdk.path}.map`),
      'with the SDK': toKilobytes(withSdk.bytes),
    };
  }
  return rows;
}

export function measureZipped(path: string): number {
  return toKilobytes(deflateRawSync(readFileSync(path)).length);
}

function sumByCategory({ inputs }: Bundle): Record<string, number> {
  const sizes: Record<string, number> = {};
  for (const [category] of categories) {
    const files = Object.entries(inputs).filter(([path]) => findCategory(path) === category);
    sizes[category] = toKilobytes(sum(files.map(([, file]) => file.bytesInOutput)));
  }
  return sizes;
}

function findCategory(path: string): string | undefined {
  return categories.find(([, pattern]) => pattern.test(path))?.[0];
}

function toKilobytes(bytes: number): number {
  return roundTo(bytes / 1_000, 1);
}
