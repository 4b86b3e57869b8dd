import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { startStubEndpoint } from '../../aws/support/stub-endpoint.ts';
import { startScript } from './support/start-script.ts';

const reason = 'The following resource(s) failed to delete: [Bucket].';

/** Stands for an account with one stack, whose first deletions fail. MiniStack would delete even a full bucket. */
function startAccount(failures: number) {
  let deletions = 0;
  const answer = (action: string, result: string) => ({
    body: `<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`,
  });
  const describeStack = () =>
    deletions === 0
      ? '<StackStatus>CREATE_COMPLETE</StackStatus>'
      : `<StackStatus>DELETE_FAILED</StackStatus><StackStatusReason>${reason}</StackStatusReason>`;
  return startStubEndpoint((body, { url }) => {
    const action = new URLSearchParams(body).get('Action');
    if (url?.includes('account-settings'))
      return { body: JSON.stringify({ AccountLimit: { UnreservedConcurrentExecutions: 1_000 } }) };
    if (action === 'GetCallerIdentity') return answer(action, '<Account>123456789012</Account>');
    if (action === 'DeleteStack') deletions += 1;
    if (action !== 'DescribeStacks' || deletions > failures) return { body: '' };
    return answer(action, `<Stacks><member>${describeStack()}</member></Stacks>`);
  });
}

/** Skips the deployment and the checks with Ctrl-C, and returns the output and the report. */
async function runUntilDeleted(endpoint: string) {
  const script = startScript({ endpoint });
  const name = await script.waitForOutput(/lanekeeper-test-\w{6}/);
  await script.waitForOutput(/Deploying the stack/);
  script.pressCtrlC();
  const { stdout } = await script.ended;
  return { stdout, report: readFileSync(`reports/${name}.md`, 'utf8') };
}

describe('a stack that npm run test:aws can’t delete at the first try', () => {
  it('is an error of the run, with CloudFormation’s reason, but no leftover', async () => {
    await using account = await startAccount(1);

    const { stdout, report } = await runUntilDeleted(account.url);

    for (const text of [stdout, report]) {
      expect(text).toContain(`DELETE_FAILED: ${reason}`);
      expect(text).toContain('Errors of the script: 1.');
      expect(text).toContain('The stack and all other resources of the test are deleted.');
    }
  });

  it('is also listed as left if the second try fails too', async () => {
    await using account = await startAccount(2);

    const { report } = await runUntilDeleted(account.url);

    expect(report).toContain('Errors of the script: 1.');
    expect(report).toMatch(/could not be deleted.*\n\n- stack .*DELETE_FAILED/);
  });

  it.each([
    [1, 0],
    [2, 1],
  ])('after %d failed deletions, "clean" exits with %d', async (failures, code) => {
    await using account = await startAccount(failures);
    const args = ['clean', 'lanekeeper-test-0a1b2c'];

    expect(await startScript({ endpoint: account.url, args }).ended).toMatchObject({ code });
  });
});
