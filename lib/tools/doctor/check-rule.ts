// This file imports an optional SDK client, so load it with `importOptional`.

import {
  DescribeRuleCommand,
  EventBridgeClient,
  ListRuleNamesByTargetCommand,
} from '@aws-sdk/client-eventbridge';
import type { DoctorContext } from './context.ts';
import { createFinding, type Finding, formatAwsCommand, type Resource } from './finding.ts';

const consequence =
  'so jobs never continue after long waits, and what the relay misses is not repeated';

/** Checks that an enabled rule starts the timer. */
export async function checkTimerRule(
  { config, access }: DoctorContext,
  functionArn: string,
): Promise<readonly Finding[]> {
  const client = new EventBridgeClient(config);
  const timer: Resource = { kind: 'function', id: functionArn, names: ['timer'] };
  const { RuleNames = [] } = await access(timer, 'events:ListRuleNamesByTarget', () =>
    client.send(new ListRuleNamesByTargetCommand({ TargetArn: functionArn })),
  );
  if (RuleNames.length === 0) {
    const problem = `is started by no rule, ${consequence}. Create an EventBridge rule with the schedule rate(1 minute) for it`;
    return [createFinding(timer, 'rule-missing', problem)];
  }
  const findings: Finding[] = [];
  for (const Name of RuleNames) {
    const rule: Resource = { kind: 'rule', id: Name, names: [] };
    const { State } = await access(rule, 'events:DescribeRule', () =>
      client.send(new DescribeRuleCommand({ Name })),
    );
    if (State !== 'DISABLED') return [];
    const command = formatAwsCommand('events enable-rule', { name: Name });
    const problem = `is disabled and doesn't start the timer, ${consequence}. Enable it: ${command}`;
    findings.push(createFinding(rule, 'rule-disabled', problem));
  }
  return findings;
}
