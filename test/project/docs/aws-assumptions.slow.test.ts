import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Assumption } from '../account/assumption.ts';
import { assumptions, sections } from '../account/assumptions.ts';
import { caveats, confirmations } from '../account/confirmations.ts';

const page = 'docs/contributing/aws-assumptions.md';
const marker =
  '<!-- The rest is generated from test/project/account/checks. Run: npm run test:suite -- slow aws-assumptions --update -->';

function formatItem({ id, claim }: Assumption): string {
  const links = confirmations[id]?.join(' and ');
  const sentences = [claim, links && `Confirmed in a real account by ${links}`, caveats[id]];
  return `- **${id}**: ${sentences.filter(Boolean).join('. ')}.`;
}

it('lists every assumption about AWS as its check describes it', async () => {
  const [handWritten] = readFileSync(page, 'utf8').split(marker);
  const lists = sections.map(
    ({ title, introduction, items }) =>
      `## ${title}\n\n${introduction}\n\n${items.map(formatItem).join('\n')}\n`,
  );

  await expect(`${handWritten}${marker}\n\n${lists.join('\n')}`).toMatchFileSnapshot(
    `../../../${page}`,
  );
  expect(assumptions.flatMap(({ code }) => code).filter((code) => !existsSync(code))).toEqual([]);
  expect(assumptions.map(({ id }) => id)).toEqual(
    expect.arrayContaining(Object.keys(confirmations)),
  );
  expect(Object.keys(confirmations)).toEqual(expect.arrayContaining(Object.keys(caveats)));
});
