import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fillPage } from '../../../scripts/costs/page.ts';

const page = readFileSync('docs/reference/costs.md', 'utf8');

describe('docs/reference/costs.md', () => {
  it('has the tables that "npm run docs -- costs" calculates from the templates', () => {
    vi.stubEnv('CDK_VALIDATION', 'false');
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(page).toBe(fillPage(page));
  });
});
