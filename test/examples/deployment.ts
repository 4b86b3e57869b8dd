import { expect, it, vi } from 'vitest';
import { greet } from '../../examples/greet.ts';
import { onAws } from '../../lib/aws/index.ts';
import { type Backend, createJobs } from '../../lib/index.ts';
import { readText } from '../../lib/ports/bucket.ts';
import { type Account, patiently } from '../stacks/account.ts';

/** Defines the tests of a deployed example. Each builds on the one before it. */
export function testDeployment(getAccount: () => Account): void {
  it('runs a job from its submission to its event', async () => {
    const account = getAccount();
    const backend = connect(account);

    await account.invoke('Submit', '{"key":"first","name":"Ada"}');
    const event = await waitForLine(account, '{"type":"greet.');

    const job = await createJobs(backend).get(greet, 'first');
    if (job?.status !== 'succeeded') throw new Error(`the job is ${job?.status}`);
    expect(event).toEqual({ type: 'greet.succeeded', id: expect.stringContaining(job.id) });
    expect(await readText(backend.bucket, job.file?.key ?? '')).toBe('Hello Ada');
  });

  it('allows each call that its functions have made', async () => {
    const account = getAccount();

    await account.runSchedules();

    expect(account.functions.size).toBe(6);
    for (const id of account.functions.keys()) expect(account.listRequests(id), id).not.toEqual([]);
    expect(await account.findRefusedCalls()).toEqual([]);
  });
}

function connect({ functions }: Account): Backend {
  const { LANEKEEPER_TABLES = '', LANEKEEPER_BUCKET = '' } =
    functions.get('Relay')?.variables ?? {};
  return onAws({ tables: JSON.parse(LANEKEEPER_TABLES), bucket: LANEKEEPER_BUCKET, targets: {} });
}

function waitForLine(account: Account, start: string): Promise<unknown> {
  return vi.waitFor(() => {
    const log = account.readLog();
    const line = log.find((text) => text.startsWith(start));
    if (line === undefined) throw new Error(`no line starts with ${start}:\n${log.join('\n')}`);
    return JSON.parse(line);
  }, patiently);
}
