import { expect, it, onTestFinished, vi } from 'vitest';
import { Progress } from '../../../lib/tools/cli/progress.ts';
import { runCli } from '../../support/cli.ts';

it.each([
  { flags: [], lines: 1 },
  { flags: ['--json'], lines: 0 },
])('prints $lines lines of progress with the flags $flags', async ({ flags, lines }) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const write = vi.fn();
  const progress = new Progress('lanekeeper', { stream: { write }, env: {} });

  const command = runCli(['init', '--help', ...flags], { progress });
  vi.advanceTimersByTime(1_000);
  await command;

  expect(write).toHaveBeenCalledTimes(lines);
});
