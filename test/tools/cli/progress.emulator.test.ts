import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Progress, type ProgressStream, withProgress } from '../../../lib/tools/cli/progress.ts';

function createStream(overrides: Partial<ProgressStream> = {}) {
  const output: string[] = [];
  return { output, stream: { write: (text: string) => output.push(text), ...overrides } };
}

const eraseLine = '\r\u001b[K';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe('progress', () => {
  it.each([{ isTTY: true }, {}])(
    'is not shown for a task that takes less than a second: %j',
    (overrides) => {
      const { output, stream } = createStream(overrides);
      const progress = new Progress('reindex', { stream, env: {} });

      vi.advanceTimersByTime(999);
      progress.clear();
      progress.end();
      vi.advanceTimersByTime(60_000);

      expect(output).toEqual([]);
    },
  );

  it('is one live line on a terminal, which is erased for other output and at the end', () => {
    const { output, stream } = createStream({ isTTY: true });
    const progress = new Progress('reindex', { stream, env: { NO_COLOR: '1' } });
    let rows = 0;
    progress.setDetail(() => `${rows} rows read`);

    for (rows of [7, 9]) vi.advanceTimersByTime(1_000);
    progress.clear();
    progress.end();

    expect(output).toEqual([
      `${eraseLine}... reindex: 7 rows read (1 s)`,
      `${eraseLine}... reindex: 9 rows read (2 s)`,
      eraseLine,
      eraseLine,
    ]);
  });

  it('is a plain line every ten seconds without a terminal', () => {
    const { output, stream } = createStream();
    const progress = new Progress('reindex', { stream, env: {} });

    vi.advanceTimersByTime(25_000);
    progress.end();

    expect(output).toEqual([1, 10, 20].map((time) => `... reindex (${time} s)\n`));
  });

  it('does not interrupt other output without a terminal', () => {
    const { output, stream } = createStream();
    const progress = new Progress('demo', { stream, env: {} });

    progress.clear();
    vi.advanceTimersByTime(10_000);
    progress.end();

    expect(output).toEqual(['... demo (10 s)\n']);
  });

  it.each([
    ['is dim', {}, `${eraseLine}\u001b[2m... demo (1 s)\u001b[22m`],
    ['has no colour if NO_COLOR is set', { NO_COLOR: '1' }, `${eraseLine}... demo (1 s)`],
    [
      'is dim if NO_COLOR is empty',
      { NO_COLOR: '' },
      `${eraseLine}\u001b[2m... demo (1 s)\u001b[22m`,
    ],
    ['is a plain line on a dumb terminal', { TERM: 'dumb' }, '... demo (1 s)\n'],
  ])('%s', (_, env, line) => {
    const { output, stream } = createStream({ isTTY: true });
    const progress = new Progress('demo', { stream, env });

    vi.advanceTimersByTime(1_000);

    expect(output).toEqual([line]);
    progress.end();
  });

  it.each([
    [20, 19],
    [0, 39],
  ])('does not wrap on a terminal that reports %d columns', (columns, length) => {
    const { output, stream } = createStream({ isTTY: true, columns });
    const progress = new Progress('a very long name of a command', {
      stream,
      env: { NO_COLOR: '1' },
    });

    vi.advanceTimersByTime(1_000);

    expect(output[0]?.slice(eraseLine.length)).toHaveLength(length);
    progress.end();
  });

  it('stops when its task fails', async () => {
    const { output, stream } = createStream();
    const task = withProgress('demo', { stream, env: {} }, () => Promise.reject(new Error('no')));

    await expect(task).rejects.toThrow('no');
    vi.advanceTimersByTime(60_000);

    expect(output).toEqual([]);
  });
});
