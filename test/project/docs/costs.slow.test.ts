import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fillPage } from '../../../scripts/costs/page.ts';

const page = readFileSync('docs/reference/costs.md', 'utf8');
const rows = [...page.matchAll(/^\|(.+)\|$/gm)].map(([, row = '']) =>
  row.split('|').map((cell) => cell.trim()),
);

const parseNumbers = (line: readonly string[]): readonly number[] =>
  line.slice(1).map((cell) => Number(cell.replaceAll(/[$*]/g, '')));

describe('docs/reference/costs.md', () => {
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
