import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fillPage } from '../../../scripts/costs/page.ts';

const page = readFileSync('docs/reference/costs.md', 'utf8');
const prose = page.replaceAll('\n', ' ');
const rows = [...page.matchAll(/^\|(.+)\|$/gm)].map(([, row = '']) =>
  row.split('|').map((cell) => cell.trim()),
);
const lines = rows.filter((row) => row.length === 6 && /^\d/.test(row[1] ?? ''));
const total = rows.find(([label]) => label === '**sum**') ?? [];

const parseNumbers = (line: readonly string[]): readonly number[] =>
  line.slice(1).map((cell) => Number(cell.replaceAll(/[$*]/g, '')));
const toCents = (dollars: number): number => Math.round(dollars * 100);
const sumColumn = (column: number): number =>
  lines.reduce((sum, line) => sum + toCents(parseNumbers(line)[column] ?? Number.NaN), 0);

describe('docs/reference/costs.md', () => {
  it('has correct products and sums', () => {
    const wrong = lines.filter((line) => {
      const [alone = 0, busy = 0, price = 0, ...dollars] = parseNumbers(line);
      return [alone, busy].some((count, i) => toCents(count * price) !== toCents(dollars[i] ?? -1));
    });

    expect(lines.length).toBeGreaterThan(8);
    expect(wrong).toEqual([]);
    expect(parseNumbers(total).slice(-2).map(toCents)).toEqual([sumColumn(3), sumColumn(4)]);
  });

  it('has the correct total for a hand-written job', () => {
    const replacedLines = lines
      .filter(([label = '']) => /write units/.test(label))
      .map(parseNumbers);
    const byHand = toCents(10 * (replacedLines[0]?.[2] ?? Number.NaN));
    const [alone, busy] = [3, 4].map(
      (column) =>
        (sumColumn(column) -
          replacedLines.reduce((sum, line) => sum + toCents(line[column] ?? 0), 0) +
          byHand) /
        100,
    );

    expect(replacedLines).toHaveLength(2);
    expect(prose).toContain(`$${alone?.toFixed(2)} alone, $${busy?.toFixed(2)} busy`);
  });

  it('has the tables that "npm run docs -- costs" calculates from the templates', () => {
    vi.stubEnv('CDK_VALIDATION', 'false');
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(page).toBe(fillPage(page));
  });

  it('shows a small stack with at most 75 resources and $4.40, and at most 10 resources for another job', () => {
    const readRow = (name: string) => parseNumbers(rows.find(([label]) => label === name) ?? []);
    const [resources = Number.NaN, dollars] = readRow('as above');

    expect(resources).toBeLessThanOrEqual(75);
    expect(dollars).toBeLessThanOrEqual(4.4);
    expect(readRow('one more job')[0]).toBeLessThanOrEqual(resources + 10);
  });
});
