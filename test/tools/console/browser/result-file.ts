import { defineJob, type Job } from 'lanekeeper';
import * as v from 'valibot';
import { onTestFinished } from 'vitest';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { startLocalSource } from '../../../support/local-source.ts';

/** Runs a job that writes the file `Müller 1.out`. Returns the source, and the address of the job's page. */
export function startWithFile(contentType: string, content: string) {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    run: async (job) =>
      job.complete({ file: await job.writeFile('Müller 1.out', content, { contentType }) }),
  });
  return startWithJob(report);
}

/** Does the same for a job with three files, each of which contains its own name. */
export function startWithFiles() {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    async run(job) {
      const write = (name: string, contentType: string) =>
        job.writeFile(name, name, { contentType });
      const page = await write('lamp.html', 'text/html');
      const thumbnail = await write('lamp.png', 'image/png');
      const dataSheet = await write('lamp.pdf', 'application/pdf');
      return job.complete({ files: { page, thumbnail, dataSheet } });
    },
  });
  return startWithJob(report);
}

async function startWithJob(report: Job<'report', null>) {
  const { local, dev } = startLocalSource({ jobs: [report] });
  onTestFinished(async () => local[Symbol.asyncDispose]());
  await local.jobs.submit(report, { key: 'a', input: null });
  await local.runUntilIdle();
  return { dev, address: `job?id=${createJobId('report', 'a')}` };
}
