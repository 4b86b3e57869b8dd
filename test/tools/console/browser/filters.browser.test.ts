import { expect, it } from 'vitest';
import { operations } from '../../../../lib/tools/operations/declarations/index.ts';
import { describeOperation } from '../../../../lib/tools/operations/operation.ts';
import { serve, useBrowser } from './open-console.ts';
import { sceneAddresses, startScene } from './scene.ts';

const openTab = useBrowser();

/** The fields of the command line's lists that have no input element, each with the reason. */
const exceptions = {
  'jobs status': 'The page has a tab for each status.',
  'dead-letters queue': "The list is on the queue's own page.",
};

it("shows each filter of the command line's lists", async () => {
  await using scene = await startScene({ hasTenants: true });
  const source = scene.dev.getSource();
  const database = {
    call: async <Result>() => ({ database: 'shop', now: 0, groups: [] }) as Result,
  };
  const url = await serve({ ...scene.dev, getSource: () => ({ ...source, database }) });
  const page = await openTab();
  const shown: string[] = [];
  for (const name of ['jobs', 'dead-letters', 'events', 'schedules'] as const) {
    await page.goto(url + sceneAddresses[name]);
    await page.locator('.freshness', { hasText: 'Live' }).waitFor();
    shown.push(
      ...(await page.evaluate<string[]>(
        "[...document.querySelectorAll('.filters [name]')].map(({ form, name }) => form.dataset.operation + ' ' + name)",
      )),
    );
  }

  const declared = operations
    .map(describeOperation)
    .filter(({ kind, command }) => kind === 'list' && command !== undefined)
    .flatMap(({ name, fields }) => fields.map((field) => `${name} ${field.name}`));
  expect(declared.filter((filter) => !shown.includes(filter))).toEqual(Object.keys(exceptions));
});
