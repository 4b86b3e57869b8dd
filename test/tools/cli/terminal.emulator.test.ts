import { describe, expect, it } from 'vitest';
import { jsonLinesObserver } from '../../../lib/core/telemetry/log-lines.ts';
import { createJobs, permanent } from '../../../lib/index.ts';
import { formatTable } from '../../../lib/tools/cli/format.ts';
import { quoteForShell } from '../../../lib/tools/operations/format.ts';
import { runCli, splitLines } from '../../support/cli.ts';
import { testTime } from '../../support/job-rows.ts';
import { createCliDeployment, testJob } from './deployment.ts';

const hostile = 'é\u001b[2K\u0007\r\u007f\u009b\u2028\u202e\u2066😀';
const visible = 'é\\u001b[2K\\u0007\\u000d\\u007f\\u009b\\u2028\\u202e\\u2066😀';

describe('control characters', () => {
  it('are shown as text in job keys, and JSON keeps their value', async () => {
    const { backend, lanekeeper } = await createCliDeployment();
    const key = `${hostile}\nforged`;
    await createJobs(backend).submit(testJob, { key, input: { n: 1 } });

    const list = await lanekeeper('jobs', 'list', 'count');
    const show = await lanekeeper('jobs', 'show', 'count', key);
    const json = await lanekeeper('jobs', 'list', 'count', '--json');

    expect(list.stdout).toContain(`${visible}\\u000aforged`);
    expect(show.stdout).toContain(`${visible}\\u000aforged`);
    expect(json.stdout).toContain('\\u007f\\u009b\\u2028\\u202e\\u2066');
    expect(JSON.parse(json.stdout).key).toBe(key);
  });

  it('are shown as text in an error, whose further lines are indented', async () => {
    const { stderr } = await runCli(['jobs', 'list', 'a', '--limit', `${hostile}\nforged`]);

    expect(splitLines(stderr)).toEqual([
      expect.stringContaining(visible),
      expect.stringMatching(/^ {2}forged/),
    ]);
  });

  it('do not shift the columns of a table', () => {
    expect(formatTable([{ a: '\t', b: 1 }], undefined)).toEqual(['A       B', '\\u0009  1']);
  });

  it('are escaped in the log lines that the workers of "lanekeeper dev" print', () => {
    const lines: string[] = [];
    const failure = permanent('bad', hostile);

    jsonLinesObserver((line) => lines.push(line))({
      kind: 'event-rejected',
      at: testTime(0),
      target: 't',
      event: 'e',
      failure,
    });

    expect(lines).toEqual([expect.stringContaining('\\u007f\\u009b\\u2028\\u202e\\u2066')]);
    expect(JSON.parse(lines.join()).message).toBe(hostile);
  });
});

describe('a word of a command to copy', () => {
  it('can’t end its own quotes', () => {
    expect(quoteForShell("a'; ls")).toBe("'a'\\''; ls'");
  });
});
