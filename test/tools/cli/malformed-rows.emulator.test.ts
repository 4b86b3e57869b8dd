import { describe, expect, it } from 'vitest';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { parseJsonLines } from '../../support/cli.ts';
import { createCliDeployment, createQueuedJob } from './deployment.ts';

const { backend, lanekeeper } = await createCliDeployment();
const healthyId = await createQueuedJob(backend, 'healthy');
const brokenId = await createQueuedJob(backend, 'broken');
await backend.store.commit([
  { table: 'jobs', key: jobRowKey(brokenId), when: [], kind: 'update', set: { events: null } },
]);
const problem = `the row job#${brokenId} is malformed: "events" is missing or invalid`;

describe('a malformed row of a job', () => {
  it('is reported by "jobs list", which lists the others', async () => {
    const { code, stdout, stderr } = await lanekeeper('jobs', 'list', 'count', '--json');

    expect(parseJsonLines(stdout)).toMatchObject([{ id: healthyId }]);
    expect(stderr).toContain(problem);
    expect(code).toBe(0);
  });

  it('is explained by "jobs show"', async () => {
    const { code, stderr } = await lanekeeper('jobs', 'show', brokenId);

    expect(stderr).toContain(`row-malformed: ${problem}`);
    expect(code).toBe(1);
  });
});
