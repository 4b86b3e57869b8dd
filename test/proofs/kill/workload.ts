import type { ExportInput } from '../../../functions/export/input.ts';

export interface ExportRequest {
  readonly key: string;
  readonly groupId: string;
  readonly input: Partial<ExportInput> & { readonly dataset: string };
}

const inputs: readonly ExportRequest['input'][] = [
  { dataset: 'flights-2k.json' },
  { dataset: 'birdstrikes.csv', format: 'ndjson' },
  { dataset: 'seattle-weather.csv' },
  { dataset: 'cars.json', format: 'ndjson', compress: true },
  { dataset: 'airports.csv', where: [{ column: 'state', is: 'equals', value: 'TX' }] },
  { dataset: 'zipcodes.csv', columns: ['zip_code', 'city'] },
];

/** Creates exports of several datasets, spread evenly over the groups. */
export const createExportRequests = (count: number, groups: number): readonly ExportRequest[] =>
  Array.from({ length: count }, (_, i) => ({
    key: `export-${i}`,
    groupId: `group-${i % groups}`,
    input: inputs[i % inputs.length] ?? { dataset: 'cars.json' },
  }));
