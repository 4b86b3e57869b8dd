import type { Result } from './assumption.ts';

/** By the id of a check: what its failure must look like, and why the emulator fails it. */
type Differences = Readonly<Record<string, readonly [observed: RegExp, reason: string]>>;

const noIam = 'The emulator enforces no policy, so it allows every request';
const listed = 'The tests in test/aws list these cases as expected failures';

/** Requests that are wrongly denied would be no known difference. */
const onlyAllowed = /^Wrong: (?!.* is denied)/;

const common: Differences = {
  store: [/^2 of \d+ tests fail/, listed],
  'leading-keys': [onlyAllowed, noIam],
  'index-keys': [onlyAllowed, noIam],
  'shared-queue-policy': [onlyAllowed, noIam],
  'bucket-policy': [onlyAllowed, noIam],
  'metric-line': [/in vain for data/, 'The emulator extracts no metrics from logs'],
};

export const knownDifferences: Readonly<Record<string, Differences>> = {
  ministack: {
    ...common,
    sqs: [/^3 of \d+ tests fail/, listed],
    'head-alone': [/SQS delivered nothing/, listed],
  },
  localstack: { ...common, sqs: [/^7 of \d+ tests fail/, listed] },
};

/** Returns why a check had to fail on this emulator. The check still counts as failed. */
export function explainDifference({ assumption, kind, observed }: Result): string | undefined {
  const emulator = process.env['LANEKEEPER_EMULATOR'] ?? '';
  const [pattern, reason] = knownDifferences[emulator]?.[assumption.id] ?? [];
  return kind === 'failed' && pattern?.test(observed) ? reason : undefined;
}
