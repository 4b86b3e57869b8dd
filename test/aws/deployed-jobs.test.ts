import { afterEach, describe, expect, it, vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { days } from '../../lib/index.ts';
import { encodeChunks } from '../../lib/jobs/engine/chunks.ts';

afterEach(() => void vi.unstubAllEnvs());

function connect(value: string | undefined) {
  vi.stubEnv('LANEKEEPER_JOBS', value);
  const backend = onAws({ bucket: 'files' });
  const open = vi
    .spyOn(backend.bucket, 'open')
    .mockImplementation(() => encodeChunks('{"stored":"retentionDays=7"}'));
  return { read: () => backend.readDeployedJobs?.(), open };
}

describe('LANEKEEPER_JOBS', () => {
  it.each([
    ['defaults', {}],
    ['retentionDays=1.5', { retention: days(1.5) }],
    ['limit=bank concurrency=3', { limit: { name: 'bank', concurrency: 3 } }],
    [
      'retentionDays=1 limit=bank concurrency=3 intervalMs=0.5',
      { retention: days(1), limit: { name: 'bank', concurrency: 3, interval: 0.5 } },
    ],
  ])('may give a job "%s"', async (text, job) => {
    expect(await connect(`{"a":"${text}"}`).read()).toStrictEqual({ a: job });
  });

  it('may name an object with further jobs, which is read once', async () => {
    const { read, open } = connect('{"a":"defaults","*":"settings/1.json"}');

    await read();

    expect(await read()).toEqual({ a: {}, stored: { retention: days(7) } });
    expect(open).toHaveBeenCalledOnce();
  });

  it('must be set, or the timer would wake no job', async () => {
    await expect(connect(undefined).read()).rejects.toThrow('LANEKEEPER_JOBS is not set');
  });

  it.each([
    ...['0.5', '-30', '', '30d', 'Infinity'].map((count) => [
      `retentionDays=${count}`,
      'retentionDays must be at least 1',
    ]),
    ['30', 'there is no setting "30"'],
    ['concurrency=3', 'a limit needs both limit=NAME'],
    [
      'limit=bank concurrency=0',
      'a limit needs both limit=NAME and concurrency=N, where N is at least 1',
    ],
    ['limit=bank concurrency=3 intervalMs=0', 'intervalMs must be above 0'],
  ])('refuses "%s"', async (text, problem) => {
    await expect(connect(`{"a":"${text}"}`).read()).rejects.toThrow(
      `job "a" has the invalid settings "${text}" in the environment variable LANEKEEPER_JOBS or in the option "jobs" of onAws, because ${problem}`,
    );
  });
});
