// What `jobs cancel` and `jobs retry` tell an operator about a job that is running, or that starts during the question.

import { describe, expect, it } from 'vitest';
import { createCli } from '../../support/cli.ts';
import { startProject } from '../operations/project.ts';

describe('the warning that the code of a running job can overlap with the next job', () => {
  it.each([
    'jobs cancel payout a --force --dry-run',
    'jobs retry payout a --force --dry-run',
    'jobs cancel --help',
    'jobs retry --help',
  ])('is printed by %s, and covers code that ignores the signal', async (line) => {
    const { source, submit } = startProject();
    await submit('a', 'work');

    const { stdout } = await createCli(source)(line);

    expect(stdout.replaceAll('\n', ' ')).toMatch(
      /30 seconds to fire, and code that ignores the signal runs even longer.* overlap .* next job of the same group or limit/,
    );
  });
});
