import { getCallerPrefix } from '../../../functions/export/api.ts';
import type { ExportRequest } from '../../proofs/kill/workload.ts';
import { createApiEvent } from '../functions/export/requests.ts';

/** The API adds this prefix. Direct submissions use it too, so that both kinds share their groups. */
export const callerPrefix = getCallerPrefix(createApiEvent({}));

/** These datasets are bundled with the sample's worker. */
const inputs: readonly ExportRequest['input'][] = [
  { dataset: 'cars.json' },
  { dataset: 'flights-2k.json' },
  { dataset: 'birdstrikes.csv', format: 'ndjson' },
  { dataset: 'seattle-weather.csv' },
  { dataset: 'cars.json', format: 'ndjson', compress: true },
];

/** Three hundred exports in sixty groups. */
export const requests: readonly ExportRequest[] = Array.from({ length: 300 }, (_, i) => ({
  key: `${callerPrefix}export-${i}`,
  groupId: `${callerPrefix}group-${i % 60}`,
  input: inputs[i % inputs.length] ?? { dataset: 'cars.json' },
}));
