import { readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { type Edit, examples, loadExample } from './examples.ts';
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

describe.each(['invoice.test.ts', 'queues.test.ts', 'shipments.test.ts', 'crash.test.ts'])(
  '%s of "Test it"',
  (name) => {
    loadExample(name);
  },
);

describe('a test of a queue in "Test it"', () => {
  /** Runs the test whose title has this word, after an edit of it or of its queue. */
  function runEdited(word: string, edit: Edit) {
    return new Promise((resolve) => {
      const it = (title: string, test: () => Promise<void>) =>
        title.includes(word) && resolve(test());
      loadExample('queues.test.ts', { edits: [edit], packages: { vitest: { it, expect, vi } } });
    });
  }

  it('counts the two payments before the crash twice, if their inbox id changes with each delivery', async () => {
    const edit: Edit = ['body.eventId', "require('node:crypto').randomUUID()"];

    await expect(runEdited('crash', edit)).rejects.toMatchObject({ actual: { cents: 500 } });
  });

  it.each([
    ['the fix', /.*the fix/, 'to deeply equal []'],
    ['the redrive', /.*redrive\(\);/, 'to be called 2 times'],
    ['the check of the response', /.*throw httpFailure.*/, 'http-422'],
  ])('fails without %s', async (_, line, complaint) => {
    await expect(runEdited('redrive', [line, ''])).rejects.toThrow(complaint);
  });
});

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
      edits: [['randomUUID()', 'job.idempotencyKey']],
    });
  });
});
