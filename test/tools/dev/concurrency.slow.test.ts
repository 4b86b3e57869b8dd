import { describe, expect, it } from 'vitest';
import { startProject, waitUntil } from './project.ts';

describe('a worker of dev', () => {
  it('runs one group at a time of a queue with concurrency: 1', async () => {
    await using project = await startProject(`
      import { setTimeout as sleep } from 'node:timers/promises';
      const handle = async () => { log('start'); await sleep(1000); log('end'); };
      export default { queues: [defineQueue({ name: 'orders', parse: String, concurrency: 1, handle })] };`);

    await Promise.all(['A1', 'B1', 'C1'].map((body) => project.send('orders.fifo', body)));

    await waitUntil(() => project.readLog().length === 6);
    expect(project.readLog().join(' ')).toBe('start end start end start end');
  });
});
