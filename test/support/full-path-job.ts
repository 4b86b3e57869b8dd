import * as v from 'valibot';
import { defineJob, permanent, seconds } from '../../lib/index.ts';

/** How the first attempt of {@link fullPathJob} ends. */
export type PathOutcome = 'complete' | 'fail' | 'retry-later';

const defineWalk = (settings: { readonly group?: () => string }) =>
  defineJob({
    name: 'walk',
    input: v.object({
      outcome: v.picklist(['complete', 'fail', 'retry-later']),
      padding: v.string(),
    }),
    ...settings,
    async run(job) {
      await job.progress({ half: true });
      const file = await job.writeFile('chunks.txt', createChunks(), { contentType: 'text/plain' });
      if (job.input.outcome === 'fail')
        throw permanent('requested', 'the input requested a failure');
      if (job.input.outcome === 'retry-later' && job.generation === 1)
        return job.retryLater({ after: seconds(1) });
      return job.complete({ file, output: { generation: job.generation } });
    },
  });

/** A job that sends every kind of request: it reads its input from S3, saves a progress note and uploads a stream. */
export const fullPathJob = defineWalk({});

/** The same, with one group for all jobs. */
export const groupedFullPathJob = defineWalk({ group: () => 'A' });

async function* createChunks(): AsyncGenerator<string> {
  yield 'one';
  yield 'two';
}

export const finalEventTypes: Record<PathOutcome, string> = {
  complete: 'walk.succeeded',
  fail: 'walk.failed',
  'retry-later': 'walk.succeeded',
};

/** Creates an input that is too large for the job's row, so that the worker has to read it from S3. */
export const createLargeInput = (outcome: PathOutcome) => ({
  outcome,
  padding: 'x'.repeat(20_000),
});
