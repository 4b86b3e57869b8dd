import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import * as v from 'valibot';
import { onTestFinished } from 'vitest';
import { formatRows } from '../../../../functions/export/format-rows.ts';
import { type ExportInput, exportInput } from '../../../../functions/export/input.ts';
import { defaultLimits, readDataset } from '../../../../functions/export/read-dataset.ts';

export const vegaFolder = 'node_modules/vega-datasets/data';

export const jobStub = { signal: new AbortController().signal, progress: async () => {} };

/** Creates a folder that is deleted after the test. */
export function createFolder(files: Record<string, string | Uint8Array> = {}): string {
  const folder = mkdtempSync(join(tmpdir(), 'datasets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  return folder;
}

/** Exports a file with this extension and content, and returns the output with its summary. */
export async function runExport(
  extension: string,
  content: string | Uint8Array,
  input: Partial<ExportInput> = {},
  limits: Partial<typeof defaultLimits> = {},
) {
  const dataset = `data.${extension}`;
  const folder = createFolder({ [dataset]: content });
  const summary = { rows: 0, columns: 0, omittedColumns: [] };
  const batches = readDataset(folder, dataset, jobStub, { ...defaultLimits, ...limits });
  const bytes = await buffer(
    formatRows(batches, v.parse(exportInput, { dataset, ...input }), summary),
  );
  return { text: bytes.toString(), ...summary };
}
