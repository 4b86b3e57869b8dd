import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { examples, loadExample } from './examples.ts';
import { pages } from './pages.ts';

describe('a guide', () => {
  it('gives each example its own file name, because only one of two would be checked', () => {
    const names = examples.map(({ name }) => name);

    expect(names).toEqual([...new Set(names)]);
  });

  it('checks the response of every fetch', () => {
    const unchecked = pages.filter((page) => {
      const text = readFileSync(page, 'utf8');
      return text.split('await fetch(').length > text.split('if (!response.ok').length;
    });

    expect(unchecked).toEqual([]);
  });
});

describe.each(['invoice.test.ts', 'refunds.test.ts', 'shipments.test.ts'])(
  '%s of "Test it"',
  (name) => {
    loadExample(name);
  },
);

describe('the simulation of "Test it"', () => {
  it('fails with the lines that the page shows', async () => {
    const page = readFileSync('docs/guides/test-it.md', 'utf8');
    const [, trace = 'the page has no trace'] = /^```text\n([\s\S]*?)\n```/m.exec(page) ?? [];

    const run = new Promise((resolve) => {
      const vitest = { it: (_title: string, test: () => Promise<void>) => resolve(test()) };
      loadExample('pay.test.ts', { packages: { vitest } });
    });

    for (const line of trace.split('\n')) await expect(run).rejects.toThrow(line);
  });

  describe('after the fix', () => {
    loadExample('pay.test.ts', {
      edit: (code) => code.replace('randomUUID()', 'job.idempotencyKey'),
    });
  });
});
