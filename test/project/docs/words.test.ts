import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { runCli } from '../../support/cli.ts';
import { pages } from './pages.ts';

/** Words of the source, or of earlier versions, that have no everyday meaning in our docs. */
const internalWords =
  /\b(parked|jobKey|incarnations?|sweeper|orphans?|ticks?|follow-ups?|wake-up messages?|poison messages?|P\d\d?)\b/g;

/** Whoever creates the jobs table by hand needs the real name of this attribute, and a raw event shows it too. */
const attributeName = /`incarnation` \(string\)|"incarnation":/g;

const read = (page: string) => readFileSync(page, 'utf8');

describe('internal words', () => {
  it('are on no page for users', () => {
    const found = pages
      .filter((page) => !/contributing/i.test(page))
      .flatMap((page) =>
        (read(page).replaceAll(attributeName, '').match(internalWords) ?? []).map(
          (word) => `${page}: ${word}`,
        ),
      );

    expect(found).toEqual([]);
  });

  it.each(['', ...commands.map(({ name }) => name)])(
    'are not in "lanekeeper %s --help"',
    async (name) => {
      const { stdout } = await runCli(`${name} --help`.trim().split(' '));

      expect(stdout).toContain('lanekeeper');
      expect(stdout.match(internalWords)).toBeNull();
    },
  );
});
