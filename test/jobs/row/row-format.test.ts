import { describe, expect, it } from 'vitest';
import { unpackJob } from '../../../lib/jobs/row/row-format.ts';
import { incarnation, queuedJob, testTime, toRow } from '../../support/job-rows.ts';

const { id } = queuedJob();
const content = { time: testTime(1), trace: 'parent', traceState: 'a=b' };
const file = { size: 3, checksum: 'c', contentType: 'text/csv' };
const job = queuedJob({
  status: 'succeeded',
  result: [{ key: `results/${id}/${incarnation}/0000000003/A/a.csv`, ...file }],
  events: [
    {
      id: `${id}:${incarnation}:2`,
      sequence: 2,
      type: 'export.succeeded',
      version: 6,
      generation: 3,
      ...content,
      data: null,
    },
  ],
});

describe('a stored job', () => {
  it('has a fixed format, because rows outlive deployments', () => {
    const { events, result } = toRow(job);

    expect(events).toEqual([
      { name: 'succeeded', seq: 2, ver: 6, gen: 3, ...content, json: 'null' },
    ]);
    const { size, checksum, contentType } = file;
    expect(result).toEqual([{ path: '0000000003/A/a.csv', size, checksum, type: contentType }]);
  });

  it('is read back with nothing lost', () => {
    expect(unpackJob(toRow(job))).toStrictEqual(job);
  });
});
