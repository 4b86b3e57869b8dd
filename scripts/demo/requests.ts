import type { JobRequest } from 'lanekeeper';
import type { ExportInput } from '../../functions/export/input.ts';

/** Ada's first payout needs an approval. */
export const payoutRequests = [
  { key: 'ada-1', input: { customer: 'Ada', dollars: 5_000 } },
  { key: 'ada-2', input: { customer: 'Ada', dollars: 20 } },
  { key: 'bob-1', input: { customer: 'Bob', dollars: 30 } },
];

export type ExportRequest = JobRequest<
  Partial<ExportInput> & Pick<ExportInput, 'dataset'> & { groupId: string }
>;

/** This export fails at first, because its dataset arrives late. */
export const lateExport = { key: 'flights-birds', dataset: 'birdstrikes.csv' } as const;

const films: readonly ExportRequest[] = [
  { key: 'films-all', input: { groupId: 'films', dataset: 'movies.json' } },
  {
    key: 'films-loved',
    input: {
      groupId: 'films',
      dataset: 'movies.json',
      columns: ['Title', 'Director', 'IMDB Rating'],
      where: [{ column: 'IMDB Rating', is: 'greater', value: 8 }],
    },
  },
  {
    key: 'films-archive',
    input: { groupId: 'films', dataset: 'movies.json', format: 'ndjson', compress: true },
  },
  {
    key: 'films-horror',
    input: {
      groupId: 'films',
      dataset: 'movies.json',
      columns: ['Title', 'Release Date'],
      where: [{ column: 'Major Genre', is: 'equals', value: 'Horror' }],
    },
  },
];

const weather: readonly ExportRequest[] = [
  { key: 'weather-all', input: { groupId: 'weather', dataset: 'seattle-weather.csv' } },
  {
    key: 'weather-snow',
    input: {
      groupId: 'weather',
      dataset: 'seattle-weather.csv',
      where: [{ column: 'weather', is: 'equals', value: 'snow' }],
    },
  },
  {
    key: 'weather-2015',
    input: {
      groupId: 'weather',
      dataset: 'seattle-weather.csv',
      columns: ['date', 'temp_max', 'temp_min'],
      where: [{ column: 'date', is: 'contains', value: '2015-' }],
      format: 'ndjson',
    },
  },
];

const cars: readonly ExportRequest[] = [
  { key: 'cars-all', input: { groupId: 'cars', dataset: 'cars.json' } },
  {
    key: 'cars-usa',
    input: {
      groupId: 'cars',
      dataset: 'cars.json',
      columns: ['Name', 'Year', 'Horsepower'],
      where: [{ column: 'Origin', is: 'equals', value: 'USA' }],
    },
  },
  {
    key: 'cars-archive',
    input: { groupId: 'cars', dataset: 'cars.json', format: 'ndjson', compress: true },
  },
];

const flights: readonly ExportRequest[] = [
  {
    key: 'flights-late',
    input: {
      groupId: 'flights',
      dataset: 'flights-20k.json',
      where: [{ column: 'delay', is: 'greater', value: 120 }],
    },
  },
  {
    key: 'flights-archive',
    input: {
      groupId: 'flights',
      dataset: 'flights-20k.json',
      columns: ['delay', 'distance'],
      compress: true,
    },
  },
  { key: lateExport.key, input: { groupId: 'flights', dataset: lateExport.dataset } },
];

/** Thirteen exports in four groups. The datasets come from the package `vega-datasets`. */
export const exportRequests: readonly ExportRequest[] = [...films, ...weather, ...cars, ...flights];
