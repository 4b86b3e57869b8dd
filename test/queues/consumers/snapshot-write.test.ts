import type { Row } from '../../../lib/core/ports/store.ts';
import { buildSnapshotWrite } from '../../../lib/queues/consumers/snapshot-projection.ts';
import { guardContract } from '../../support/contract/guard.contract.ts';
import { queuedJob, testTime } from '../../support/job-rows.ts';

const job = queuedJob().id;
const jobVersion = { job, incarnation: 'B', version: 5 };
const row = (overrides: Row = {}): Row => ({
  _job: job,
  _incarnation: 'B',
  _version: 4,
  ...overrides,
});
const location = { table: 'read', key: { pk: 'export-1', sk: 'row' } };
const change = { kind: 'put', key: location.key, fields: { rows: 7 } } as const;

guardContract('a snapshot', {
  write: () => buildSnapshotWrite('read', change, jobVersion, testTime(0)),
  on: [undefined, row(), row({ _incarnation: 'A', _version: 9 })],
  refused: {
    newer: row({ _version: 5 }),
    new: row({ _version: 5 }),
    job: row({ _job: 'another' }),
    incarnation: row({ _incarnation: 'C' }),
    version: row({ _version: 5 }),
  },
});
