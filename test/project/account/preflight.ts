import { GetAccountSettingsCommand } from '@aws-sdk/client-lambda';
import { HeadBucketCommand } from '@aws-sdk/client-s3';
import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { getErrorName } from '../../../lib/aws/errors.ts';
import { emulatorAccount } from '../../../lib/core/resources/environment.ts';
import { explainAccessError } from '../../../lib/tools/doctor/access-errors.ts';
import { listLeftovers } from './clean-up.ts';
import { type Clients, explainDenial, formatError, isDenial, isOnEmulator } from './clients.ts';

export interface Account {
  readonly id: string;
  readonly region: string;
  /** How many invocations Lambda runs at once, without those that are reserved for other functions. */
  readonly concurrency: number;
}

/** The quota of a new account. */
const minConcurrency = 10;

/** Sends no request. @throws Error with a sentence for the person, if the variables don't fit together */
export function checkEnvironment(): void {
  const { CI, AWS_ENDPOINT_URL = '', LANEKEEPER_EMULATOR } = process.env;
  if (CI && !/^http:\/\/(127\.0\.0\.1|localhost):\d+\/?$/.test(AWS_ENDPOINT_URL))
    throw new Error(
      'CI is set, so this test runs only against an emulator on this machine. Set AWS_ENDPOINT_URL to one, or unset CI to use AWS.',
    );
  if (isOnEmulator() !== Boolean(LANEKEEPER_EMULATOR))
    throw new Error(
      'Only one of AWS_ENDPOINT_URL and LANEKEEPER_EMULATOR is set. Set both for an emulator, or neither for AWS.',
    );
}

/** Only reads. @throws Error with a sentence for the person, if the test can't run in this account */
export async function inspectAccount(clients: Clients, stack: string): Promise<Account> {
  const { id, region } = await readIdentity(clients);
  // A profile's `endpoint_url` can name an emulator too.
  if (id === emulatorAccount && !isOnEmulator())
    throw new Error(
      `The account ${id} is an emulator's, but the report would say AWS. Use another profile, or set AWS_ENDPOINT_URL and LANEKEEPER_EMULATOR.`,
    );

  const { AccountLimit } = await explain(clients.lambda.send(new GetAccountSettingsCommand({})));
  const concurrency = AccountLimit?.UnreservedConcurrentExecutions ?? 0;
  if (concurrency < minConcurrency)
    throw new Error(
      `Lambda may run ${concurrency} invocations at once in ${region}, but the test needs ${minConcurrency}, or throttling would look like failures. Try another region, or ask for more: aws service-quotas request-service-quota-increase --service-code lambda --quota-code L-B99A9384 --desired-value 1001`,
    );

  if (!(await explain(hasBucket(clients, `cdk-hnb659fds-assets-${id}-${region}`))))
    throw new Error(
      `CDK is not set up in ${region} with its default qualifier. If the region has no stack CDKToolkit, create one, which stays after the test: npx cdk bootstrap aws://${id}/${region}`,
    );

  // The test must not start if it couldn't look for its leftovers.
  await explain(listLeftovers(clients, stack));
  return { id, region, concurrency };
}

/** @throws Error with a sentence for the person, if there are no valid credentials or no region */
export async function readIdentity({ sts }: Clients): Promise<Pick<Account, 'id' | 'region'>> {
  const { Account: id = '' } = await explain(sts.send(new GetCallerIdentityCommand({})));
  return { id, region: await sts.config.region() };
}

async function hasBucket({ s3 }: Clients, Bucket: string): Promise<boolean> {
  try {
    await s3.send(new HeadBucketCommand({ Bucket }));
    return true;
  } catch (error) {
    if (/NotFound|NoSuchBucket/.test(getErrorName(error))) return false;
    // The response has no body, so the error has no name. S3 refuses only a bucket that exists.
    if ((error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode === 403)
      return true;
    throw error;
  }
}

async function explain<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    const text = formatError(error);
    if (isDenial(text)) throw new Error(explainDenial(text));
    const { code, message } = explainAccessError(
      error,
      { kind: 'quota', id: '', names: [] },
      '',
      '',
    );
    const isAboutSetup = /^(credentials|region|endpoint)-/.test(code);
    throw new Error(`The test can't start: ${isAboutSetup ? message : text}.`);
  }
}
