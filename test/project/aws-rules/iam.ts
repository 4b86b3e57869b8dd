import { arn, env } from '../../infra/company-stacks.ts';
import { runTool } from './run-tool.ts';

type Patterns = string | readonly string[];

export interface Statement {
  readonly Effect: string;
  readonly Action: Patterns;
  readonly Resource: Patterns;
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, Patterns>>>>;
}

export interface AccessRequest {
  readonly action: string;
  readonly resource: string;
  /** The partition keys of a request to DynamoDB. */
  readonly keys?: readonly string[];
  /** The values of other condition keys. */
  readonly context?: Readonly<Record<string, string>>;
}

/** A role or a service, its own policies, and what it asks for. */
export interface Trial {
  /** The ARN of a role, or the name of a service such as `sns.amazonaws.com`. */
  readonly principal: string;
  readonly statements: readonly Statement[];
  readonly requests: readonly AccessRequest[];
}

/** By the ARN of a bucket, a queue, a topic or a key. */
export type ResourcePolicies = Readonly<Record<string, readonly Statement[]>>;

export const toRoleArn = (name: string): string => `arn:aws:iam::${env.account}:role/${name}`;

/**
 * Returns the requests of each trial that iam-simulate refuses. Each call starts a process, so pass many at once.
 * @throws Error if a policy is invalid, or an action doesn't exist or doesn't fit its resource
 */
export async function findRefused(
  trials: readonly Trial[],
  resourcePolicies: ResourcePolicies = {},
): Promise<AccessRequest[][]> {
  const verdicts = await runTool<boolean[][]>('simulate.mjs', {
    resourcePolicies,
    trials: trials.map(({ principal, statements, requests }) => ({
      principal,
      statements,
      requests: requests.map((request) => addContext(principal, request)),
    })),
  });
  return trials.map(({ requests }, trial) => requests.filter((_, i) => !verdicts[trial]?.[i]));
}

function addContext(principal: string, { action, resource, keys = [], context }: AccessRequest) {
  const ofRole = {
    'aws:PrincipalArn': principal,
    'aws:PrincipalAccount': env.account,
    // The requests of a function's code always have this key.
    'lambda:SourceFunctionArn': arn('lambda', 'function:any'),
  };
  return {
    action,
    resource,
    accountId: env.account,
    context: {
      'aws:SecureTransport': 'true',
      ...(principal.startsWith('arn:') && ofRole),
      ...(keys.length > 0 && { 'dynamodb:LeadingKeys': keys }),
      ...context,
    },
  };
}

export function removeDuplicates(requests: readonly AccessRequest[]): AccessRequest[] {
  return [...new Map(requests.map((request) => [JSON.stringify(request), request])).values()];
}
