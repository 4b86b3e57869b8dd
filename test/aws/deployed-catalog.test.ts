import { describe, expect, it } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { formatCatalogJobs, readDeployedCatalog } from '../../lib/plan/deployed-catalog.ts';

const url = (name: string) => `https://sqs.eu-west-1.amazonaws.com/123456789012/${name}`;
const LANEKEEPER_TARGETS = JSON.stringify({
  events: 'arn:aws:sns:eu-west-1:123456789012:events.fifo',
  'wake-ups': url('wake-ups'),
  'due-schedules': url('due-schedules'),
  'job-welcome': url('a.fifo'),
  'job-mails': url('a.fifo'),
  'job-receipt': url('a.fifo'),
  'consumer-audit': url('b.fifo'),
  'queue-webhooks': url('c.fifo'),
  Orders: url('d'),
});

describe('the catalog of a deployment', () => {
  it('has the jobs that the stack publishes, and each queue once', async () => {
    const jobs = ['welcome', 'receipt'].map((name) => ({ name, group: 'user', notifications: [] }));
    const env = { LANEKEEPER_TARGETS, LANEKEEPER_CATALOG: JSON.stringify(jobs) };

    expect(await readDeployedCatalog(onAws(), env)).toEqual({
      jobs,
      queues: [
        { name: 'mails', kind: 'job', address: url('a.fifo'), jobs: ['welcome', 'receipt'] },
        { name: 'audit', kind: 'consumer', address: url('b.fifo'), jobs: [] },
        { name: 'webhooks', kind: 'queue', address: url('c.fifo'), jobs: [] },
        { name: 'Orders', kind: 'queue', address: url('d'), jobs: [] },
      ],
    });
  });

  it('has the log group of each function, also of one that jobs share', async () => {
    const logGroups = { 'job-mails': 'a', 'queue-webhooks': 'c', Orders: 'd' };
    const env = { LANEKEEPER_TARGETS, LANEKEEPER_LOG_GROUPS: JSON.stringify(logGroups) };

    const { queues } = await readDeployedCatalog(onAws(), env);

    expect(queues.map(({ logGroup }) => logGroup)).toEqual(['a', undefined, 'c', 'd']);
  });

  it('takes the names and limits of jobs from the variables of the timer if none is published', async () => {
    const jobs = { welcome: 'limit=smtp concurrency=3' };
    const env = { LANEKEEPER_TARGETS, LANEKEEPER_JOBS: JSON.stringify(jobs) };

    expect((await readDeployedCatalog(onAws({ jobs }), env)).jobs).toMatchObject([
      { name: 'welcome', limit: { name: 'smtp', concurrency: 3 } },
    ]);
  });

  it('keeps names that Terraform or a shell would interpret', async () => {
    const jobs = [{ name: 'welcome', notifications: ["it's %{x}"] }];
    const LANEKEEPER_CATALOG = formatCatalogJobs(jobs);

    expect(LANEKEEPER_CATALOG).not.toMatch(/'|%\{/);
    expect((await readDeployedCatalog(onAws(), { LANEKEEPER_CATALOG })).jobs).toEqual(jobs);
  });

  it('is refused with its value if it is no list of jobs', async () => {
    await expect(readDeployedCatalog(onAws(), { LANEKEEPER_CATALOG: '[1]' })).rejects.toThrow(
      /LANEKEEPER_CATALOG must be .* got \[1\]/,
    );
  });
});
