import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { type Backend, defineJob, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { subscribeHandler } from '../../support/consumers.ts';
import { getFile } from '../../support/job-file.ts';
import { createQueueHandler } from '../../support/queues.ts';

const exportJob = defineJob({
  name: 'export',
  input: v.object({ dataset: v.string() }),
  async run(job) {
    const file = await job.writeFile('export.csv', `${job.input.dataset}\n`, {
      contentType: 'text/csv',
    });
    return job.complete({ file, output: { generation: job.generation } });
  },
});

describe('a worker that was frozen just before it completed', () => {
  it('changes nothing and publishes nothing when it thaws after its job was retried', async () => {
    const consumed: string[] = [];
    const consumer = (backend: Backend) =>
      createQueueHandler(
        {
          parse: (text) => text,
          async handle(message) {
            consumed.push(message.body);
          },
        },
        backend,
      );
    await using local = await startLocal({
      jobs: [exportJob],
      consumers: [subscribeHandler('consumer', consumer)],
    });
    const frozen = local.faults.freeze({ at: 'complete', when: 'before' });
    await local.jobs.submit(exportJob, { key: 'a', input: { dataset: 'movies' } });
    await local.clock.advance(minutes(20));

    frozen.thaw();
    const idleResult = await local.runUntilIdle();

    expect(idleResult).toEqual({ kind: 'idle' });
    expect(local.events(exportJob).filter(({ type }) => type === 'export.succeeded')).toHaveLength(
      1,
    );
    expect(local.telemetry('write-refused')).toMatchObject([
      { action: 'complete', currentGeneration: 2, generation: 1 },
    ]);
    expect(local.telemetry('job-crashed')).toHaveLength(1);
    expect(consumed).toHaveLength(1);
    const result = await getFile(local.jobs, exportJob, 'a');
    expect(result).toMatchObject({ size: 7 });
    expect(local.telemetry('leftover-files-deleted')).toMatchObject([{ count: 1 }]);
  });
});
