import type { ExportInput } from '../../functions/export/input.ts';

/** Ada's first payout needs an approval. */
export const payoutRequests = [
  { key: 'ada-1', input: { customer: 'Ada', dollars: 5_000 } },
  { key: 'ada-2', input: { customer: 'Ada', dollars: 20 } },
  { key: 'bob-1', input: { customer: 'Bob', dollars: 30 } },
];

/** A message for the sample's queue, and its group. */
export interface ExportRequest {
  readonly group: string;
  readonly key: string;
  readonly input: Partial<ExportInput> & Pick<ExportInput, 'dataset'>;
}

/** This export fails at first, because its dataset arrives late. */
export const lateExport = { key: 'flights-birds', dataset: 'birdstrikes.csv' } as const;

/** Thirteen exports in four groups. The datasets come from the package `vega-datasets`. */
export const exportRequests: readonly ExportRequest[] = [
  ...listExports('films', 'movies.json', {
    'films-all': {},
    'films-loved': {
      columns: ['Title', 'Director', 'IMDB Rating'],
      where: [{ column: 'IMDB Rating', is: 'greater', value: 8 }],
    },
    'films-archive': { format: 'ndjson', compress: true },
    'films-horror': { where: [{ column: 'Major Genre', is: 'equals', value: 'Horror' }] },
  }),
  ...listExports('weather', 'seattle-weather.csv', {
    'weather-all': {},
    'weather-snow': { where: [{ column: 'weather', is: 'equals', value: 'snow' }] },
    'weather-2015': {
      where: [{ column: 'date', is: 'contains', value: '2015-' }],
      format: 'ndjson',
    },
  }),
  ...listExports('cars', 'cars.json', {
    'cars-all': {},
    'cars-usa': { where: [{ column: 'Origin', is: 'equals', value: 'USA' }] },
    'cars-archive': { format: 'ndjson', compress: true },
  }),
  ...listExports('flights', 'flights-20k.json', {
    'flights-late': { where: [{ column: 'delay', is: 'greater', value: 120 }] },
    'flights-archive': { columns: ['delay', 'distance'], compress: true },
  }),
  { group: 'flights', key: lateExport.key, input: { dataset: lateExport.dataset } },
];

function listExports(group: string, dataset: string, inputs: Record<string, Partial<ExportInput>>) {
  return Object.entries(inputs).map(([key, input]) => ({
    group,
    key,
    input: { dataset, ...input },
  }));
}
