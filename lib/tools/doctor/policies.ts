import { sha256 } from '../../core/ids.ts';

interface Statement {
  readonly Sid?: string;
  readonly Effect: string;
  readonly Principal?: unknown;
  readonly Action?: string | readonly string[];
  readonly Resource?: string | readonly string[];
  readonly Condition?: Readonly<
    Record<string, Readonly<Record<string, string | readonly string[]>>>
  >;
}

/** A request that an AWS service makes for a topic or an alarm. */
export interface Delivery {
  readonly service: 'sns' | 'cloudwatch';
  readonly action: string;
  readonly targetArn: string;
  /** The ARN of the topic or the alarm. */
  readonly sourceArn: string;
}

/** Checks whether the policy of a queue or a topic allows a delivery. It doesn't evaluate denials. */
export function allowsDelivery(policy: string | undefined, delivery: Delivery): boolean {
  return parsePolicy(policy).Statement.some((statement) => isAllowedBy(statement, delivery));
}

/** Returns the policy with one more statement, which allows the delivery. Its `sourceArn` may have wildcards. */
export function addDelivery(policy: string | undefined, delivery: Delivery): string {
  const document = parsePolicy(policy);
  const operator = delivery.sourceArn.includes('*') ? 'ArnLike' : 'ArnEquals';
  const statement: Statement = {
    // SNS refuses a policy in which two statements have the same id, or none.
    Sid: `Lanekeeper${sha256(delivery.sourceArn).slice(0, 8)}`,
    Effect: 'Allow',
    Principal: { Service: `${delivery.service}.amazonaws.com` },
    Action: delivery.action,
    Resource: delivery.targetArn,
    Condition: { [operator]: { 'aws:SourceArn': delivery.sourceArn } },
  };
  return JSON.stringify({ ...document, Statement: [...document.Statement, statement] });
}

function parsePolicy(policy: string | undefined): { readonly Statement: readonly Statement[] } {
  const document = JSON.parse(policy || '{"Version":"2012-10-17"}');
  return { ...document, Statement: [document.Statement ?? []].flat() };
}

function isAllowedBy(statement: Statement, delivery: Delivery): boolean {
  const { Effect, Principal = '', Action = [], Resource = '*', Condition = {} } = statement;
  const principals = JSON.stringify(Principal);
  const sourceConditions = Object.values(Condition)
    .flatMap((keys) => Object.entries(keys))
    .filter(([key]) => key.toLowerCase() === 'aws:sourcearn');
  return (
    Effect === 'Allow' &&
    (principals.includes('"*"') || principals.includes(`"${delivery.service}.`)) &&
    matches(Action, delivery.action) &&
    matches(Resource, delivery.targetArn) &&
    sourceConditions.every(([, patterns]) => matches(patterns, delivery.sourceArn))
  );
}

/** In a policy, `*` stands for any text and `?` for one character. */
function matches(patterns: string | readonly string[], value: string): boolean {
  return [patterns].flat().some((pattern) => {
    const source = pattern
      .replace(/[^\w*?]/g, '\\$&')
      .replaceAll('*', '.*')
      .replaceAll('?', '.');
    return new RegExp(`^${source}$`, 'i').test(value);
  });
}
