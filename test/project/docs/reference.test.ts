import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { durations, sizeLimits } from '../../../lib/core/resources/resources.ts';
import { days, minutes } from '../../../lib/core/time.ts';
import { jobSizes } from '../../../lib/jobs/constants.ts';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { pages } from './pages.ts';

describe('docs/reference/limits.md', () => {
  const page = readFileSync('docs/reference/limits.md', 'utf8');

  it.each([
    ["A job's input", `${jobSizes.input / 2 ** 20} MiB`],
    ['The output of a job', `${jobSizes.event / 1_024} KiB`],
    ['An SQS message', `${sizeLimits.sqsMessage / 2 ** 20} MiB`],
    ['All steps and waits of a job', `${jobSizes.steps / 1_024} KiB`],
    ['The value of a step', `${jobSizes.stepValue / 2 ** 20} MiB`],
    ['A notification', `${jobSizes.notification / 1_024} KiB`],
    ['All notifications of a job', `${jobSizes.notifications / 1_024} KiB`],
    ['One attempt in a container', `up to ${durations.maxAttemptTimeout / minutes(60)} hours`],
    ['One attempt on Lambda', `up to ${durations.maxFunctionTimeout / minutes(1)} minutes`],
    ['The inbox recognizes a duplicate', `${durations.recordRetention / days(1)} days`],
  ])('has the limit of the code for "%s"', (label, value) => {
    expect(page).toContain(`| ${label} | ${value} |`);
  });
});

describe('a command', () => {
  const text = pages.map((page) => readFileSync(page, 'utf8')).join('\n');

  it.each(commands)(
    '$name is documented, and shown only with flags that it has',
    async ({ name, load }) => {
      const { options } = await load();
      const known = ['help', ...Object.keys(options).flatMap((flag) => [flag, `no-${flag}`])];

      const usages = text.match(new RegExp(`(lanekeeper |\`)${name}\\b[^\`\\n#&|]*`, 'g')) ?? [];
      const flags = usages.flatMap((usage) => usage.match(/(?<= --)[a-z-]+/g) ?? []);

      expect(readFileSync('docs/reference/cli-and-console.md', 'utf8')).toContain(
        `lanekeeper ${name}`,
      );
      expect(flags.filter((flag) => !known.includes(flag))).toEqual([]);
    },
  );
});
