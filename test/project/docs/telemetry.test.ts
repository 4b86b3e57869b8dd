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

interface Section {
  readonly heading: string;
  readonly intro: string;
  readonly kinds: readonly TelemetryEvent['kind'][];
}

/** The page lists the kinds that a user may have to act on, and leaves the others to the API reference. */
const sections: readonly Section[] = [
  {
    heading: 'Log lines about messages',
    intro:
      'These log lines report problems with the messages that your handlers process. To find one in your logs, filter by its `kind` field.',
    kinds: [
      'message-failed',
      'message-dead-lettered',
      'message-duplicate',
      'message-dropped',
      'process-ended',
      'queue-request-failed',
    ],
  },
  {
    heading: 'Log lines about jobs',
    intro:
      'These log lines report jobs that have failed or are held up. To find one in your logs, filter by its `kind` field.',
    kinds: [
      'call-refused',
      'attempt-failed',
      'step-failed',
      'job-failed',
      'job-crashed',
      'job-message-deferred',
      'group-blocked',
      'scheduled-runs-skipped',
      'job-overdue',
      'job-not-deployed',
      'schedules-not-deployed',
    ],
  },
  {
    heading: 'Log lines about the built-in functions',
    intro:
      "lanekeeper stores each job as a row in a DynamoDB table, the *jobs table*, and deploys a few Lambda functions of its own. The *relay* reads that table's stream, and publishes an event when a job has finished. The *timer* runs every minute to wake waiting jobs and to repeat what the relay has missed. The *cleanup* deletes old jobs and files. These log lines report problems with that work.",
    kinds: ['row-malformed', 'event-rejected', 'relay-missed', 'engine-late', 'timer-failed'],
  },
  {
    heading: 'Log lines about the PostgreSQL outbox',
    intro:
      'When you [send a message or submit a job from a PostgreSQL transaction](../guides/use-postgresql.md), lanekeeper saves the request as a row in an *outbox* table, and sends it after the commit. These log lines report rows that it could not send.',
    kinds: ['outbox-blocked', 'outbox-dropped'],
  },
];

function renderSection({ heading, intro, kinds }: Section): string {
  return [
    `### ${heading}\n`,
    `${intro}\n`,
    '| `kind` | Meaning |',
    '|---|---|',
    ...kinds.map((kind) => `| \`${kind}\` | ${descriptions.get(kind)} |`),
  ].join('\n');
}

const tables = sections.map(renderSection).join('\n\n');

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

describe('the list of telemetry events', () => {
  it('matches the code (update it with npm run docs -- telemetry)', async () => {
    const text = readFileSync(page, 'utf8');
    const [before = '', rest = ''] = text.split('<!-- telemetry -->');
    const [, after = ''] = rest.split('<!-- /telemetry -->');

    const expected = `${before}<!-- telemetry -->\n\n${tables}\n\n<!-- /telemetry -->${after}`;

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
