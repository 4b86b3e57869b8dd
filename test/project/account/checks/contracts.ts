import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonTestResults } from 'vitest/node';
import { type Assumption, isTimeout } from '../assumption.ts';
import { isDenial, isOnEmulator } from '../clients.ts';
import type { Context } from '../context.ts';
import { runNode, takeLastLines } from '../process.ts';

/** The tests of test/support/contract, as the files of test/aws connect them to the adapters. */
export const contracts: readonly Assumption[] = [
  {
    id: 'store',
    claim:
      'DynamoDB handles conditions, transactions, queries and its own limits in the same way as our in-memory version of it',
    source: 'DynamoDB developer guide',
    code: 'lib/aws/dynamodb/dynamo-store.ts',
    ...useSuites(['contracts', 'dynamodb/table-keys'], '(contract for|keys in|tables in) DynamoDB'),
  },
  {
    id: 'stream',
    claim:
      'A DynamoDB stream contains each change of a row exactly once and in order. It contains nothing for a write that DynamoDB has refused',
    source: 'DynamoDB developer guide, "Change data capture for DynamoDB Streams"',
    code: 'lib/jobs/outbox/relay.ts',
    ...useSuites(['dynamodb/stream-source'], 'contract for DynamoDB Streams'),
  },
  {
    id: 'bucket',
    claim:
      "If several uploads go to the same S3 key, each on the condition that the object doesn't exist yet, exactly one succeeds. This is also true of multipart uploads",
    source: 'S3 user guide, "Conditional writes"',
    code: 'lib/aws/s3/s3-upload.ts',
    // Its uploads may fill the person's connection, and make other requests time out.
    phase: 'last',
    ...useSuites(['contracts'], 'contract for S3'),
  },
  {
    id: 'sqs',
    claim:
      "An SQS FIFO queue keeps each group's messages in order, and drops duplicates. While a message is in flight, the queue delivers no later message of the same group",
    source: "SQS developer guide, and the answers that LocalStack's tests recorded from AWS",
    code: 'lib/batch/visibility.ts',
    ...useSuites(['sqs/sqs', 'sqs/start-worker'], 'contract for SQS'),
  },
  {
    id: 'sns',
    claim: "An SNS FIFO topic keeps each group's messages in order, and drops duplicates",
    source: 'SNS developer guide, "Message ordering and deduplication"',
    code: 'lib/aws/targets/sns.ts',
    ...useSuites(['targets/sns'], 'contract for SNS'),
  },
  {
    id: 'bus',
    claim: 'EventBridge delivers an event unchanged, as long as the event is within its size limit',
    source: 'API reference of PutEvents',
    code: 'lib/aws/targets/event-bridge.ts',
    ...useSuites(['targets/event-bridge'], 'contract for EventBridge'),
  },
];

/** @param pattern - selects tests by their full names. The files have others, which need an emulator */
function useSuites(
  names: readonly string[],
  pattern: string,
): Pick<Assumption, 'method' | 'phase' | 'check'> {
  const files = names.map((name) => `test/aws/${name}.aws.test.ts`);
  return {
    method: `Runs the suites in ${files.map((file) => `\`${file}\``).join(' and ')}`,
    ...(mustRunAlone(pattern) && { phase: 'last' }),
    async check(context) {
      const report = await runVitest(context, files, pattern);
      const tests = report.testResults
        .flatMap(({ assertionResults }) => assertionResults)
        .filter(({ fullName }) => new RegExp(pattern).test(fullName));
      const failures = tests
        .filter(({ status }) => status === 'failed')
        .map(
          ({ title, failureMessages }) => `"${title}" (${failureMessages?.[0]?.split('\n')[0]})`,
        );
      // Vitest skips the tests of a suite whose resources could not be created.
      if (tests.length === 0 || tests.some(({ status }) => !/passed|failed/.test(status)))
        throw new Error(`The suite could not start: ${report.output}`);
      const message = `${failures.length} of ${tests.length} tests fail: ${failures.join(', ')}`;
      if (isDenial(message) || isTimeout(message)) throw new Error(message);
      assert.ok(failures.length === 0, message);
      return `All ${tests.length} tests pass.`;
    },
  };
}

/** Beside the other checks, requests time out: any on LocalStack, and DynamoDB's many parallel writes on either emulator. */
function mustRunAlone(pattern: string): boolean {
  const isSlow = process.env['LANEKEEPER_EMULATOR'] === 'localstack';
  return isSlow || (isOnEmulator() && pattern.includes('DynamoDB'));
}

async function runVitest({ name, signal }: Context, files: readonly string[], pattern: string) {
  const file = join(tmpdir(), `${name}-${crypto.randomUUID()}.json`);
  const vitest = [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--config=test/project/account/vitest.config.ts',
  ];
  const args = [...vitest, `--outputFile=${file}`, `--testNamePattern=${pattern}`, ...files];
  // With this variable, the suites would expect an emulator's deviations.
  const { output } = await runNode(args, { signal, env: { TEST_EMULATOR: undefined } });
  if (!existsSync(file)) throw new Error(`Vitest wrote no report: ${takeLastLines(output)}`);
  const report: JsonTestResults = JSON.parse(readFileSync(file, 'utf8'));
  rmSync(file);
  return { ...report, output: /^.*Error.*$/m.exec(output)?.[0] ?? takeLastLines(output) };
}
