import { describe, expect, it } from 'vitest';
import { permanent } from '../../../lib/index.ts';
import { type StubResponse, startStubEndpoint } from '../../aws/support/stub-endpoint.ts';
import { judge } from './assumption.ts';
import { deployment } from './assumptions.ts';
import { formatReport } from './report.ts';
import { startScript } from './support/start-script.ts';

const accountId = '123456789012';
const denial = `User: arn:aws:sts::${accountId}:assumed-role/dev/ada@example.com is not authorized to perform: dynamodb:ListTables`;

/** Stands for an account in which the person may ask who they are and for the quota, and nothing else. */
function startAccount({ id = accountId, quota = 1_000, isBootstrapped = true }) {
  return startStubEndpoint((body, { url, method }): StubResponse => {
    if (body.includes('GetCallerIdentity'))
      return {
        body: `<GetCallerIdentityResponse><GetCallerIdentityResult><Account>${id}</Account></GetCallerIdentityResult></GetCallerIdentityResponse>`,
      };
    if (url?.includes('account-settings'))
      return { body: JSON.stringify({ AccountLimit: { UnreservedConcurrentExecutions: quota } }) };
    if (method === 'HEAD') return { status: isBootstrapped ? 200 : 404, body: '' };
    return {
      status: 400,
      body: JSON.stringify({ __type: 'AccessDeniedException', message: denial }),
    };
  });
}

describe('npm run test:aws', () => {
  it.each([
    [
      'no credentials',
      {},
      { AWS_ACCESS_KEY_ID: undefined },
      /no credentials for AWS .* Set AWS_ACCESS_KEY_ID/,
    ],
    [
      'a quota below that of a new account',
      { quota: 4 },
      {},
      /may run 4 invocations .* needs 10.* request-service-quota-increase/,
    ],
    [
      'no bootstrap',
      { isBootstrapped: false },
      {},
      /npx cdk bootstrap aws:\/\/123456789012\/us-east-1/,
    ],
    [
      'a missing right, in a new account',
      { quota: 10 },
      {},
      /^A permission is missing .*dynamodb:ListTables/,
    ],
    [
      'no emulator in CI',
      {},
      { AWS_ENDPOINT_URL: undefined },
      /^CI is set, so this test runs only against an emulator/,
    ],
  ])('ends with one line before it creates anything: %s', async (_, settings, env, sentence) => {
    await using account = await startAccount(settings);

    const { code, stdout, stderr } = await startScript({ endpoint: account.url, env }).ended;

    expect([code, stdout]).toEqual([1, '']);
    expect(stderr.split('\n')).toEqual([expect.stringMatching(sentence), '']);
  });

  it('does not take an emulator for AWS', async () => {
    await using account = await startAccount({ id: '000000000000' });
    const env = {
      CI: undefined,
      LANEKEEPER_EMULATOR: undefined,
      AWS_ENDPOINT_URL: undefined,
      AWS_ENDPOINT_URL_STS: account.url,
    };

    const { stderr } = await startScript({ endpoint: account.url, env }).ended;

    expect(stderr).toContain("is an emulator's, but the report would say AWS");
  });

  it('lists what it may have left if it loses its rights', async () => {
    await using account = await startAccount({});
    const args = ['clean', 'lanekeeper-test-0a1b2c'];

    const { code, stdout } = await startScript({ endpoint: account.url, args }).ended;

    expect(code).toBe(1);
    expect(stdout).toContain(`in the account ${accountId}, region us-east-1`);
    expect(stdout).toMatch(
      /could not be deleted.*\n\n- stack lanekeeper-test-0a1b2c .*\n- anything whose name/s,
    );
  });
});

describe('the report', () => {
  const judgeError = (error: Error) =>
    judge(deployment, () => Promise.reject(error), new AbortController().signal);

  it.each([
    ['error', new Error(denial)],
    ['error', new TypeError('a bug in the check')],
    ['failed', permanent('row-malformed', 'the row has no status')],
  ])('says "%s" for %s', async (kind, error) => {
    expect(await judgeError(error)).toMatchObject({ kind });
  });

  it("keeps the script's errors apart, without the account or the person", async () => {
    const report = formatReport({
      name: 'lanekeeper-test-0a1b2c',
      commit: 'an unknown commit',
      account: { id: accountId, region: 'eu-west-1', concurrency: 1_000 },
      duration: 0,
      results: [await judgeError(new Error(denial))],
      errors: [],
      errorLines: [
        `https://sqs.eu-west-1.amazonaws.com/${accountId}/orders`,
        'arn:aws:organizations::210987654321:policy/o-a1b2c3d4e5/service_control_policy/p-1',
      ],
      left: [],
    });

    expect(report).toMatch(
      /## Failed\n\nNone\.\n\n## The script's own errors\n\n.*\n.*dynamodb:ListTables/,
    );
    expect(report).not.toMatch(/123456789012|ada@|210987654321|o-a1b2/);
  });
});
