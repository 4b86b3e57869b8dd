import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, it } from 'vitest';
import type { Assumption } from '../account/assumption.ts';
import { assumptions, sections } from '../account/assumptions.ts';

const page = 'docs/contributing/aws-assumptions.md';
const marker =
  '<!-- The rest is generated from test/project/account/checks. Run: npm run test:suite -- slow aws-assumptions --update -->';

const formatRow = ({ id, claim, source, code, method }: Assumption) =>
  `| **${id}**: ${claim} | ${source} | [${basename(code)}](../../${code}) | ${method} |`;

it('lists every assumption about AWS as its check describes it', async () => {
  const [introduction] = readFileSync(page, 'utf8').split(marker);
  const tables = Object.entries(sections).map(([title, rows]) => {
    const last = rows.some(({ check }) => check) ? 'Check' : 'Why not';
    return `## ${title}\n\n| Assumption | Source | Code | ${last} |\n| --- | --- | --- | --- |\n${rows.map(formatRow).join('\n')}\n`;
  });

  await expect(`${introduction}${marker}\n\n${tables.join('\n')}`).toMatchFileSnapshot(
    `../../${page}`,
  );
  expect(assumptions.map(({ code }) => code).filter((code) => !existsSync(code))).toEqual([]);
});
