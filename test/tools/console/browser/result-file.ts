import { defineJob } from 'lanekeeper';
import * as v from 'valibot';
import { onTestFinished } from 'vitest';
import { createJobId } from '../../../../lib/jobs/row/job-row.ts';
import { startLocalSource } from '../../../support/local-source.ts';

/** Runs a job that writes the file `Müller 1.out`. Returns the source, and the address of the job's page. */
export async function startWithFile(contentType: string, content: string) {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    run: async (job) =>
      job.complete({ file: await job.writeFile('Müller 1.out', content, { contentType }) }),
  });
  const { local, dev } = startLocalSource({ jobs: [report] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  await local.jobs.submit(report, { key: 'a', input: null });
  await local.runUntilIdle();
  return { dev, address: `job?id=${createJobId('report', 'a')}` };
}
