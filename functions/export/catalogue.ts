import { defineConsumer, deltaProjection, snapshotProjection } from 'lanekeeper';
import { exportJob, timeout } from './job.ts';

const table = 'catalogue';

/** Keeps one row per export with its latest outcome. A cancelled export has no row. */
const outcomes = snapshotProjection({
  events: exportJob,
  name: 'outcomes',
  table,
  change(event) {
    const { id, key: exportKey, groupId } = event.job;
    const key = { pk: `export#${id}`, sk: 'outcome' };
    switch (event.type) {
      case 'export.succeeded': {
        const fields = { exportKey, groupId, rows: event.data.rows, file: event.file?.key };
        return { kind: 'put', key, fields };
      }
      case 'export.failed':
        return { kind: 'put', key, fields: { exportKey, groupId, code: event.data.code } };
      case 'export.cancelled':
        return { kind: 'remove', key };
    }
  },
});

/** Counts the successful exports of each group, and their rows. */
const totals = deltaProjection({
  events: exportJob,
  name: 'totals',
  table,
  change(event) {
    if (event.type !== 'export.succeeded') return { kind: 'skip' };
    const key = { pk: `group#${event.job.groupId}`, sk: 'total' };
    return { kind: 'add', key, add: { exports: 1, rows: event.data.rows } };
  },
});

export const catalogue = defineConsumer({
  name: 'catalogue',
  events: exportJob,
  projections: [outcomes, totals],
  timeout,
});
