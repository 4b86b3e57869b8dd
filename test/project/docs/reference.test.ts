import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { durations, sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { days, minutes } from '../../../lib/core/time.ts';
import { jobSizes } from '../../../lib/jobs/constants.ts';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { pages } from './pages.ts';

describe('docs/reference/limits.md', () => {
  const page = readFileSync('docs/reference/limits.md', 'utf8');

  it.each([
    ["A job's input", `${jobSizes.input / 2 ** 20} MiB`],
    ["A job's output", `${jobSizes.event / 1_024} KiB`],
    ['An SQS message', `${sizeLimits.sqsMessage / 2 ** 20} MiB`],
    ["The records of all of a job's steps and waits", `${jobSizes.steps / 1_024} KiB`],
    ['The value that one step returns', `${jobSizes.stepValue / 2 ** 20} MiB`],
    ['One notification', `${jobSizes.notification / 1_024} KiB`],
    ["All of a job's notifications", `${jobSizes.notifications / 1_024} KiB`],
    [
      'One attempt at a job in a container',
      `Up to ${durations.maxAttemptTimeout / minutes(60)} hours`,
    ],
    [
      'One attempt at a job on Lambda',
      `Up to ${durations.maxFunctionTimeout / minutes(1)} minutes`,
    ],
    ['The record of a processed message', `${durations.recordRetention / days(1)} days`],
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
