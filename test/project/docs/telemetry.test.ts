import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { telemetryFormats } from '../../../lib/core/telemetry/formats.ts';
import type { TelemetryEvent } from '../../../lib/core/telemetry/telemetry-event.ts';

const source = 'lib/core/telemetry/telemetry-event.ts';
const page = 'docs/reference/telemetry.md';

/** Returns the docstring of each kind of telemetry event. */
function readDescriptions(): ReadonlyMap<string, string> {
  const file = ts.createSourceFile(
    source,
    readFileSync(source, 'utf8'),
    ts.ScriptTarget.ES2023,
    true,
  );
  const union = file.statements.find(
    (statement): statement is ts.InterfaceDeclaration =>
      ts.isInterfaceDeclaration(statement) && statement.name.text === 'TelemetryEvents',
  );
  return new Map(
    union?.members.map((member) => {
      const [comment] = ts.getJSDocCommentsAndTags(member);
      const name = member.name?.getText(file).replaceAll("'", '') ?? '';
      return [name, ts.getTextOfJSDocComment(comment?.comment)?.replaceAll('\n', ' ') ?? ''];
    }),
  );
}

const descriptions = readDescriptions();
const kinds = Object.keys(telemetryFormats) as readonly TelemetryEvent['kind'][];

/** The kinds that a user may have to act on. The page leaves the others to the API reference. */
const listedKinds: readonly TelemetryEvent['kind'][] = [
  'message-failed',
  'message-dead-lettered',
  'message-duplicate',
  'attempt-failed',
  'step-failed',
  'job-failed',
  'job-crashed',
  'job-message-deferred',
  'group-blocked',
  'scheduled-runs-skipped',
  'job-overdue',
  'row-malformed',
  'process-ended',
  'queue-request-failed',
  'event-rejected',
  'relay-missed',
  'engine-late',
  'timer-failed',
  'outbox-blocked',
  'outbox-dropped',
];

const table = [
  '| `kind` | Meaning |',
  '|---|---|',
  ...listedKinds.map((kind) => `| \`${kind}\` | ${descriptions.get(kind)} |`),
].join('\n');

/** The kinds that report a recovery from a problem whose cause may still be there. */
const recoveries: readonly TelemetryEvent['kind'][] = [
  'message-redriven',
  'not-found-retried',
  'job-message-deferred',
  'job-crashed',
  'response-lost',
  'engine-late',
  'wait-repaired',
  'relay-missed',
  'gap-filled',
  'gap-resynced',
  'job-messages-resent',
  'events-replayed',
];

describe('the table of telemetry events', () => {
  it('matches the code (update it with npm run docs -- telemetry)', async () => {
    const text = readFileSync(page, 'utf8');
    const [before = '', rest = ''] = text.split('<!-- telemetry -->');
    const [, after = ''] = rest.split('<!-- /telemetry -->');

    const expected = `${before}<!-- telemetry -->\n\n${table}\n\n<!-- /telemetry -->${after}`;

    await expect(expected).toMatchFileSnapshot(`../../../${page}`);
  });

  it('describes exactly the existing kinds, in full sentences', () => {
    expect([...descriptions.keys()]).toEqual(kinds);
    expect([...descriptions.values()].filter((text) => !/^[A-Z].*\.$/.test(text))).toEqual([]);
  });

  it('names a cause to look for only for recoveries, and for all of them', () => {
    const causes = [...descriptions]
      .filter(([, text]) => text.includes('Look for '))
      .map(([kind]) => kind);

    expect(causes).toEqual(recoveries);
  });
});
