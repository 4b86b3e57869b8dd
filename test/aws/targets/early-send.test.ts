import { afterEach, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import type { GroupId } from '../../../lib/core/ids.ts';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { createJobs, seconds } from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { completeWithInput, countJob } from '../../support/count-job.ts';
import { useFakeCredentials } from '../support/credentials.ts';
import { startStubEndpoint } from '../support/stub-endpoint.ts';

const message = { id: 'a', groupId: 'A' as GroupId, body: '{}' };

useFakeCredentials();
afterEach(() => void vi.unstubAllEnvs());

describe('an early send on AWS', () => {
  it.each([
    ['a queue', 'http://127.0.0.1/000000000000/jobs.fifo', { isEarly: true }],
    ['a topic', 'arn:aws:sns:us-east-1:000000000000:events.fifo', { isEarly: true }],
    ['a delayed message', 'http://127.0.0.1/000000000000/wake-ups', { delay: seconds(0) }],
  ] as const)(
    'lacks the header in which Lambda counts a recursive loop: %s',
    async (_, address, timing) => {
      const header = 'Root=1-00000001-000000000000000000000001;Lineage=1:43e12f0f:15';
      vi.stubEnv('AWS_LAMBDA_FUNCTION_NAME', 'api');
      vi.stubEnv('_X_AMZN_TRACE_ID', header);
      const headers: unknown[] = [];
      await using endpoint = await startStubEndpoint((_, request) => {
        headers.push(request.headers['x-amzn-trace-id']);
        return { body: '{}' };
      });
      const { sender } = onAws({ targets: { target: address }, endpoint: endpoint.url });

      await sender.send('target', [{ ...message, ...timing }]);
      await sender.send('target', [message]);

      expect(headers).toEqual([undefined, header]);
    },
  );

  it.each([
    ['a standard queue', 'http://127.0.0.1/000000000000/jobs'],
    ['a standard topic', 'arn:aws:sns:us-east-1:000000000000:events'],
    ['a bus', 'arn:aws:events:us-east-1:000000000000:event-bus/events.fifo'],
  ])('is refused for %s, which would deliver both copies', async (_, address) => {
    const { sender } = onAws({ targets: { target: address } });

    expect(await sender.send('target', [{ ...message, isEarly: true }])).toEqual([
      { kind: 'refused', reason: expect.stringContaining('must be a FIFO queue') },
    ]);
  });

  it('is left out without a warning if the caller has no targets', async () => {
    const { store, observe, kinds } = createTestBackend();
    const jobs = createJobs(overrideBackend(onAws({ bucket: 'results' }), { store, observe }));

    await jobs.submit(countJob(completeWithInput), { key: 'a', input: { n: 1 } });

    expect(kinds()).toEqual(['job-submitted']);
  });
});
