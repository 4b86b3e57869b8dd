import { globSync } from 'node:fs';
import axe from 'axe-core';
import { chromium, type Page } from 'playwright-core';
import { afterAll, describe, expect, it } from 'vitest';
import { serveSite, siteFolder } from '../../../scripts/docs/serve-site.ts';

const site = await serveSite();
const browser = await chromium.launch({ executablePath: process.env['CHROMIUM'] ?? '' });
afterAll(async () => {
  await browser.close();
  site.close();
});

const viewports = { desktop: { width: 1360, height: 900 }, phone: { width: 375, height: 740 } };

/** All written pages, one generated page of each kind, and one with a long type. */
const paths = [
  ...globSync('**/*.html', {
    cwd: siteFolder,
    exclude: ['404.html', 'reference/api/lanekeeper', 'reference/api/helper-types'],
  }),
  ...[
    'index',
    'functions/fifoHandler',
    'interfaces/JobSettings',
    'classes/Failure',
    'type-aliases/ConsumerSettings',
    'type-aliases/JobView',
  ].map((name) => `reference/api/lanekeeper/${name}.html`),
];

describe.each([
  ['desktop', 'light'],
  ['desktop', 'dark'],
  ['phone', 'light'],
  ['phone', 'dark'],
] as const)('the site at %s width in %s mode', (width, colorScheme) => {
  it('passes axe with its navigation and search, and finds an option', async () => {
    await using page = await openSite(width, colorScheme);
    await navigate(page, 'guides/process-a-queue.html');
    expect.soft(await findViolations(page, 'html')).toEqual([]);

    await page.getByRole('button', { name: 'Search' }).click();
    await page.locator('#localsearch-input').fill('maxUnavailable');
    await page.locator('.results a[href*="/RetrySettings"]').first().waitFor();
    expect(await findViolations(page, '.VPLocalSearchBox')).toEqual([]);
  });
});

describe('the search', () => {
  it.each([
    ['fan out', '/guides/chain-jobs.html'],
    ['rate limit', '/guides/limit-jobs-per-customer.html'],
    ['exactly once', '/guides/charge-once.html'],
    ['debounce', '/guides/debounce.html'],
    ['saga', '/guides/undo-failed-work.html'],
    ['optimistic locking', '/guides/read-and-change-a-row.html'],
    ['deterministic', '/guides/steps.html'],
    ['exponential backoff', '/guides/retry-and-dead-letters.html'],
    ['environment variable', '/reference/settings.html'],
    ['send a message', '/guides/process-a-queue.html'],
    ['troubleshooting', '/guides/runbook.html'],
  ])('for "%s" lists %s first', async (words, path) => {
    await using page = await openSite('desktop', 'light');

    await page.getByRole('button', { name: 'Search' }).click();
    await page.locator('#localsearch-input').fill(words);

    expect(await page.locator('.results a').first().getAttribute('href')).toContain(path);
  });

  it.each(['DLQ', 'idempotency', 'exactly once', 'cron', 'fan-out'])(
    'finds a guide for "%s"',
    async (words) => {
      await using page = await openSite('desktop', 'light');

      await page.getByRole('button', { name: 'Search' }).click();
      await page.locator('#localsearch-input').fill(words);
      await page.locator('.results a').first().waitFor();

      expect(await page.locator('.results a[href*="/guides/"]').count()).toBeGreaterThan(0);
    },
  );
});

// The colours of a page's content don't depend on the width, so two passes cover both widths and both modes.
describe.each([
  ['desktop', 'light'],
  ['phone', 'dark'],
] as const)('each page at %s width in %s mode', (width, colorScheme) => {
  it('passes axe and fits the screen', { timeout: 600_000 }, async () => {
    expect(paths.length).toBeGreaterThan(50);
    await using page = await openSite(width, colorScheme);
    for (const path of paths) {
      await navigate(page, path);
      expect.soft(await findViolations(page, 'main'), path).toEqual([]);
      const pageWidth = await page.evaluate('document.documentElement.scrollWidth');
      expect.soft(pageWidth, path).toBe(viewports[width].width);
    }
    expect(await page.pageErrors()).toEqual([]);
  });
});

it('cuts off no TypeScript at desktop width', { timeout: 600_000 }, async () => {
  await using page = await openSite('desktop', 'light');
  for (const path of paths) {
    await navigate(page, path);
    const cutOff = await page.evaluate(`
      [...document.querySelectorAll('.language-ts pre')]
        .filter((block) => block.scrollWidth > block.clientWidth)
        .map((block) => block.textContent.slice(0, 60))`);
    expect.soft(cutOff, path).toEqual([]);
  }
});

async function openSite(width: keyof typeof viewports, colorScheme: 'light' | 'dark') {
  const viewport = viewports[width];
  const page = await browser.newPage({ viewport, colorScheme, reducedMotion: 'reduce' });
  await page.goto(site.url);
  await page.locator('.VPSwitchAppearance[title^=Switch]').first().waitFor({ state: 'attached' });
  await page.evaluate(axe.source);
  return page;
}

/** Opens a page as the browser's history does, so that neither the site nor axe has to load again. */
async function navigate(page: Page, path: string): Promise<void> {
  await page.evaluate(`
    history.pushState({}, '', '/${path}');
    dispatchEvent(new PopStateEvent('popstate', { state: {} }))`);
  // VitePress names a class of the content after its path.
  const className = `/${path}`.replace(/(index)?\.html$/, '').replaceAll(/[./]/g, '_');
  await page.locator(`.vp-doc.${className} h1`).waitFor();
}

async function findViolations(page: Page, selector: string): Promise<readonly string[]> {
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run('${selector}', { resultTypes: ['violations'] }).then((result) => result.violations)`,
  );
  return violations.map(({ id, help, nodes }) => `${id}: ${help}: ${nodes[0]?.html}`);
}
