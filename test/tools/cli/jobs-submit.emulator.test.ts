import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { createCliDeployment, readJobRow } from './deployment.ts';

const { backend, lanekeeper } = await createCliDeployment();
const submit = (...args: string[]) =>
  lanekeeper('jobs', 'submit', ...args, '--config', 'test/tools/cli/count.config.ts');

describe('lanekeeper jobs submit', () => {
  it('creates one job, however often it is run', async () => {
    const id = createJobId('count', 'may');
    const args = ['count', 'may', '--input', '{ "n": 5 }'];
    const exists =
      'A job with this key exists, with the status queued. That job continues, so submitting it under a new key would do all its work a second time.';

    expect(await submit(...args)).toEqual({
      code: 0,
      stdout: 'count may: The job is submitted.\n',
      stderr: '',
    });
    expect((await submit(...args)).stdout).toBe(`count may: ${exists}\n`);
    expect((await submit(...args, '--dry-run')).stdout).toBe(`count may (dry run):\n- ${exists}\n`);
    expect(await readJobRow(backend, id)).toMatchObject({
      input: '{"n":5}',
      groupId: id,
      version: 1,
    });
  });

  it('writes neither the row nor a large input in a dry run', async () => {
    const id = createJobId('count', 'dry');
    const input = JSON.stringify({ n: 1, text: 'x'.repeat(20_000) });

    const { stdout } = await submit('count', 'dry', '--input', input, '--dry-run', '--json');

    expect(JSON.parse(stdout)).toEqual({
      name: 'count',
      key: 'dry',
      kind: 'done',
      message: 'The job is created.',
      dryRun: true,
    });
    expect(await readJobRow(backend, id)).toBeUndefined();
    expect(await Readable.from(backend.bucket.list(`inputs/${id}/`)).toArray()).toEqual([]);
  });

  it.each([
    ['count used --input {"n":2}', 1, /^job-key-conflict: /],
    ['count used --input {"n":2} --dry-run', 1, /^job-key-conflict: /],
    ['count new --input {"n":"2"}', 1, /^input-invalid: /],
    ['count new --input {"n":1800000000000000123}', 1, /^input-invalid: .*beyond 2\^53/],
    ['count new --input {n:2}', 2, /--input must be JSON .* got \{n:2\}/],
    ['count new --input @none.json', 2, /could not read .*none\.json/],
    ['sum new', 2, /^job-unknown: .* has no job "sum"/],
  ])('refuses "%s"', async (line, code, message) => {
    await submit('count', 'used', '--input', '{"n":1}');

    expect(await submit(...line.split(' '))).toEqual({
      code,
      stdout: '',
      stderr: expect.stringMatching(message),
    });
  });
});
