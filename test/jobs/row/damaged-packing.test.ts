import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, days, defineJob } from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { createContext, createTestBackend } from '../../support/backend.ts';
import { runRelay } from '../../support/count-job.ts';
import { getFile } from '../../support/job-file.ts';
import { advanceClock, deliverLastJobMessage, listKeys } from '../helpers.ts';

const report = defineJob({
  name: 'report',
  input: v.number(),
  async run(job) {
    await job.writeFile('draft', 'x', { contentType: 'text/plain' });
    return job.complete({ file: await job.writeFile('final', 'x', { contentType: 'text/plain' }) });
  },
});

async function submitReport() {
  const backend = createTestBackend();
  const jobs = createJobs(backend);
  await jobs.submit(report, { key: 'a', input: 1 });
  const key = jobRowKey(createJobId('report', 'a'));
  return {
    backend,
    jobs,
    edit: (set: Row) =>
      backend.store.commit([{ table: 'jobs', key, when: [], kind: 'update', set }]),
    sweep() {
      advanceClock(backend, days(1));
      return sweepHandler(backend)({}, createContext(backend));
    },
  };
}

describe('a job whose packed fields were edited', () => {
  it.each<[string, string, (job: Row) => Row]>([
    ['unpacked events', 'events.0.name', ({ events }) => ({ events })],
    ['an unpacked result', 'result.0.path', ({ result }) => ({ result })],
    [
      'the whole key as its path',
      'result.0.path',
      ({ result }) => ({
        result: (result as Row[]).map((file) => ({ ...file, path: file['key'] })),
      }),
    ],
  ])('keeps its files if it has %s, and names the field', async (_, field, damage) => {
    const { backend, jobs, edit, sweep } = await submitReport();
    await deliverLastJobMessage(backend, report);
    await runRelay(backend);
    await edit(damage(backend.job('report', 'a')));

    expect(await sweep()).toMatchObject({ deleted: 0, failed: 1 });
    await expect(jobs.get(report, 'a')).rejects.toThrow(`"${field}" is missing or invalid`);
  });

  it('keeps its files if it has another incarnation', async () => {
    const { backend, edit, sweep } = await submitReport();
    await deliverLastJobMessage(backend, report);
    await runRelay(backend);
    await edit({ incarnation: '7'.repeat(26) });

    await sweep();

    expect(await listKeys(backend.bucket)).toHaveLength(2);
  });

  it('ignores a stored result key or event id, and derives both itself', async () => {
    const { backend, edit, sweep } = await submitReport();
    await deliverLastJobMessage(backend, report);
    await runRelay(backend);
    const before = backend.job('report', 'a');
    const { result, events } = backend.storedJob('report', 'a');
    await edit({
      result: (result as Row[]).map((file) => ({ ...file, key: 'other' })),
      events: (events as Row[]).map((event) => ({ ...event, id: 'other' })),
    });

    expect(backend.job('report', 'a')).toEqual(before);
    await sweep();
    expect(await listKeys(backend.bucket)).toEqual([expect.stringMatching(/\/final$/)]);
  });

  it('has its message dead-lettered, and runs once the row is repaired', async () => {
    const { backend, jobs, edit } = await submitReport();
    await runRelay(backend);
    await edit({ events: [{ type: 'report.failed', sequence: 1 }] });

    await deliverLastJobMessage(backend, report);
    expect(backend.sent.pop()?.target).toBe('dead-letters');
    expect(await listKeys(backend.bucket)).toEqual([]);

    await edit({ events: [] });
    advanceClock(backend, days(1));
    // The first delivery had claimed the job, so this one finds a crash, and the next one is the retry.
    await deliverLastJobMessage(backend, report);
    await deliverLastJobMessage(backend, report);
    expect(await getFile(jobs, report, 'a')).toBeDefined();
  });
});
