import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobs, defineJob, hours, permanent } from '../../lib/index.ts';
import { sweepHandler } from '../../lib/jobs/maintenance/sweeper.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../support/backend.ts';
import { runRelay } from '../support/count-job.ts';

const job = defineJob({
  name: 'quiet',
  input: v.object({}),
  async run(attempt) {
    await attempt.writeFile('one', 'x', { contentType: 'text/plain' });
    throw permanent('expected', 'this job always fails');
  },
});

describe('an observer', () => {
  it.each<[string, () => unknown]>([
    [
      'throws',
      () => {
        throw new Error('no log today');
      },
    ],
    ['rejects', () => Promise.reject(new Error('no log today'))],
  ])(
    'that %s does not affect submitting, relaying, running or sweeping a job',
    async (_, observer) => {
      const backend = { ...createTestBackend(), observe: observer as () => void };

      const submitResult = await createJobs(backend).submit(job, { key: 'a', input: {} });
      await runRelay(backend);
      const jobMessageEvent = createSqsEvent(
        createRecord('A1', { body: backend.sent[0]?.entry.body ?? '' }),
      );
      const jobResponse = await createHandlerOn(job, backend)(
        jobMessageEvent,
        createContext(backend),
      );
      await runRelay(backend);
      backend.clock.step((backend.clock.now() + hours(1)) as never);
      const sweepReport = await sweepHandler(backend)({}, createContext(backend));

      expect(submitResult).toMatchObject({ created: true });
      expect(jobResponse).toEqual({ batchItemFailures: [] });
      expect(backend.job('quiet', 'a')).toMatchObject({ status: 'failed', published: 1 });
      expect(sweepReport).toMatchObject({ deleted: 1 });
    },
  );
});
