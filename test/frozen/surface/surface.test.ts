/*
 * Checks that every fact in surface.txt is still true. A *collector* computes today's facts for one heading of that
 * file. `npm run check -- surface` runs this test with ADD_TO_SURFACE, which also adds the new facts to the file.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { collectClientDefaults } from './client-defaults.ts';
import { collectCommands, collectExitCodes } from './commands.ts';
import { collectConstructDefaults } from './construct-defaults.ts';
import { collectDefinitionDefaults } from './definition-defaults.ts';
import { collectExports, collectSupportedVersions, readExportedShapes } from './entry-points.ts';
import { collectHandlerDefaults } from './handler-defaults.ts';
import { collectCommandJson, collectMessageJson } from './json-fields.ts';
import { collectErrorCodes, collectVariables } from './literals.ts';
import { collectLocalDefaults } from './local-defaults.ts';
import { collectLogicalIds } from './logical-ids.ts';
import { listMissingMembers } from './members.ts';
import { listNewMembers } from './new-members.ts';
import { collectRetryDefaults } from './retry-defaults.ts';
import { addFacts, listBrokenFacts, listNewFacts, parseSurface } from './surface-file.ts';
import { collectLogLines, collectMetrics } from './telemetry.ts';
import { collectTerraform } from './terraform.ts';

type Collector = (frozen: readonly string[]) => readonly string[] | Promise<readonly string[]>;

const collectors: Readonly<Record<string, Collector>> = {
  Exports: collectExports,
  'Defaults of definitions': collectDefinitionDefaults,
  'Defaults of retries': collectRetryDefaults,
  'Defaults of handlers': collectHandlerDefaults,
  'Defaults of the AWS clients': collectClientDefaults,
  'Defaults of tests': collectLocalDefaults,
  'Defaults of the CDK constructs': collectConstructDefaults,
  'Commands and flags': collectCommands,
  'Exit codes': collectExitCodes,
  'JSON that commands print': collectCommandJson,
  'JSON of events and job messages': collectMessageJson,
  'Error codes': collectErrorCodes,
  'Environment variables': collectVariables,
  'Log lines': collectLogLines,
  Metrics: collectMetrics,
  'Logical ids': collectLogicalIds,
  Terraform: collectTerraform,
  'Supported versions': collectSupportedVersions,
};

const membersHeading = 'Settings, and the members of types';

const path = join(import.meta.dirname, 'surface.txt');
const readText = (): string => readFileSync(path, 'utf8');
const readFacts = (heading: string) => parseSurface(readText()).get(heading) ?? [];

describe('the frozen public surface', () => {
  it.each(Object.entries(collectors))('is intact: %s', async (heading, collect) => {
    const frozen = readFacts(heading);

    const today = await collect(frozen);

    check(heading, listBrokenFacts(frozen, today), () => listNewFacts(frozen, today));
  });

  it(`is intact: ${membersHeading}`, () => {
    const frozen = readFacts(membersHeading);

    const roots = readExportedShapes();

    check(membersHeading, listMissingMembers(roots, frozen), () => listNewMembers(roots, frozen));
  });

  it('has no value that a collector has failed to observe', () => {
    expect(readText()).not.toContain('= another value');
  });

  it('has facts for each collector, and a collector for each heading', () => {
    const sections = [...parseSurface(readText())].filter(([, facts]) => facts.length > 0);

    expect(sections.map(([heading]) => heading).sort()).toEqual(
      [...Object.keys(collectors), membersHeading].sort(),
    );
  });
});

/** A broken section gets no additions, because a new name would stay frozen after its rename has been undone. */
function check(heading: string, broken: readonly string[], listNew: () => readonly string[]): void {
  if (broken.length > 0) {
    const report = [
      'This change breaks what users rely on:',
      ...broken.map((line) => `  ${line}`),
      `Undo the change if you can. Otherwise, write a step under "Upgrade steps" in docs/CHANGELOG.md, and then edit the section "${heading}" of test/frozen/surface/surface.txt`,
    ];
    expect.fail(report.join('\n'));
  }
  if (process.env['ADD_TO_SURFACE']) writeFileSync(path, addFacts(readText(), heading, listNew()));
}
