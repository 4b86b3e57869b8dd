import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { formatSeconds, type Result } from './assumption.ts';
import { isOnEmulator } from './clients.ts';
import { explainDifference } from './known-differences.ts';
import type { Account } from './preflight.ts';

export interface Outcome {
  readonly name: string;
  /** The code that was tested, from {@link describeCommit}. */
  readonly commit: string;
  readonly account: Account;
  /** In milliseconds. */
  readonly duration: number;
  readonly results: readonly Result[];
  /** The script's own errors outside the checks. */
  readonly errors: readonly string[];
  readonly errorLines: readonly string[];
  /** What the clean-up could not delete. */
  readonly left: readonly string[];
}

/** A copy from an archive has no history, and its report is still of use. */
export function describeCommit(): string {
  const args = ['describe', '--always', '--exclude=*', '--abbrev=12', '--dirty= with changes'];
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  return status === 0 ? `commit ${stdout.trim()}` : 'an unknown commit';
}

/** Returns Markdown that a person can publish. */
export function formatReport(outcome: Outcome): string {
  const { name, commit, account, duration, results, errors, errorLines, left } = outcome;
  const emulator = process.env['LANEKEEPER_EMULATOR'];
  const formatSection = (title: string, kind: Result['kind'], more: readonly string[] = []) => {
    const items = [...results.filter((result) => result.kind === kind).map(formatResult), ...more];
    return `## ${title}\n\n${items.join('\n') || 'None.'}`;
  };
  const parts = [
    `# lanekeeper on ${emulator ? `${emulator}, which is not AWS` : 'AWS'}`,
    `${new Date().toISOString().slice(0, 10)}, ${commit}, ${account.region}, a quota of ${account.concurrency} invocations at once. The test took ${formatSeconds(duration)}.`,
    formatCounts(outcome),
    formatSection('Failed', 'failed'),
    formatSection(
      "The script's own errors",
      'error',
      errors.map((error) => `- ${toLine(error)}`),
    ),
    formatSection('Not checked', 'not checked'),
    formatSection('Passed', 'passed'),
    `## What is left\n\n${formatLeftovers(name, left)}`,
    ...(errorLines.length > 0
      ? [
          `## From the functions' logs\n\nThe checks cause some errors on purpose.\n\n~~~text\n${errorLines.join('\n')}\n~~~`,
        ]
      : []),
  ];
  return `${redact(parts.join('\n\n'), account)}\n`;
}

function formatResult(result: Result): string {
  const { id, claim, code } = result.assumption;
  const difference = explainDifference(result);
  return [
    `- **${id}**: ${claim}.`,
    `  - Observed: ${toLine(result.observed)}`,
    ...(difference ? [`  - Known difference: ${difference}.`] : []),
    `  - Relied on by: \`${[code].flat().join('`, `')}\``,
  ].join('\n');
}

const toLine = (text: string) => text.replaceAll(/\s+/g, ' ').slice(0, 2_000);

export function formatCounts({ results, errors }: Pick<Outcome, 'results' | 'errors'>): string {
  const count = (kind: Result['kind']) => results.filter((result) => result.kind === kind).length;
  const known = results.filter(explainDifference).length;
  const failed = `${count('failed')} failed${known > 0 ? ` (${known} by a known difference)` : ''}`;
  return `${count('passed')} passed, ${failed}, ${count('not checked')} not checked. Errors of the script: ${count('error') + errors.length}.`;
}

export function formatLeftovers(name: string, left: readonly string[]): string {
  const summary =
    left.length === 0
      ? 'The stack and all other resources of the test are deleted.'
      : `These could not be deleted. Try again with: npm run test:aws -- clean ${name}\n\n${left.map((line) => `- ${toLine(line)}`).join('\n')}\n`;
  if (isOnEmulator()) return summary;
  return `${summary}
If the stack was deployed, these stay for a while:

- its KMS key, which AWS deletes after 7 days, and doesn't charge for meanwhile
- a backup of each of its tables, which DynamoDB keeps for 35 days at no cost
- the functions' code and the template in CDK's own bucket, a few MB, until you run \`cdk gc\`
- its metrics, which can't be deleted, and cost nothing without new data
`;
}

/** AWS's errors name the caller, whose session is often named after an email address, and the organization whose policy refused. */
function redact(text: string, { id }: Account): string {
  return text
    .replaceAll(/\b(assumed-role|federated-user|user)\/[^\s"')]+/g, '$1/NAME')
    .replaceAll(id, 'ACCOUNT')
    .replaceAll(/(?<=:)\d{12}(?=:)|\bA[KS]IA[A-Z0-9]{16}\b|(?<=\/)o-[a-z0-9]{10,32}(?=\/)/g, 'ID')
    .replaceAll(process.cwd(), '.')
    .replaceAll(`${homedir()}/`, '~/');
}
