import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { type Consumer, type Job, minutes, type Queue } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, loadExample } from './examples.ts';
import { readmeExample } from './readme.ts';

const run = (code: string) =>
  execFileSync(
    process.execPath,
    ['--conditions=lanekeeper-source', '--input-type=module-typescript', '--eval', code],
    { encoding: 'utf8', env: {} },
  );

describe('the README', () => {
  it('shows the output of its example, in which the frozen worker really tries to save', () => {
    const count = "console.log(local.telemetry('write-refused').length);";

    expect(run(readmeExample.code + count)).toBe(`${readmeExample.output}1\n`);
  });

  it("keeps a customer's invoices in order when the first worker freezes", async () => {
    expect(await listInvoiceSequences()).toEqual(['order-1, order-2']);
  });

  it("needs the job's own group for that, because a job doesn't inherit its message's group", async () => {
    const removeGroup: Edit = [/^ {2}group: .*$/m, ''];

    expect(await listInvoiceSequences(removeGroup)).toContain('order-2, order-1');
  });
});

/** Sends two orders of one customer with each of 20 seeds. Returns each sequence in which their invoices finished. */
async function listInvoiceSequences(...edits: readonly Edit[]): Promise<readonly string[]> {
  const { orders, invoice, mailer } = loadExample<{
    orders: Queue;
    invoice: Job;
    mailer: Consumer;
  }>('shop.ts', { edits: [[/console\.log/g, 'void '], ...edits] });
  const config = { queues: [orders], jobs: [invoice], consumers: [mailer] };
  const sequences = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    await using local = await startLocal({ ...config, seed });
    local.faults.freeze({ at: 'complete', when: 'before' });
    for (const id of ['order-1', 'order-2'])
      await local.queue(orders).send({ id, customerId: 'ada', dollars: 20 }, { group: 'ada' });
    await local.clock.advance(minutes(10));
    const keys = local.events(invoice).map(({ job }) => job.key);
    sequences.add(keys.join(', '));
  }
  return [...sequences];
}
