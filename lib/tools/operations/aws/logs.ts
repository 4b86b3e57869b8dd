import { quoteForShell } from '../format.ts';
import type { Source } from '../source.ts';

/** A log group in CloudWatch, and the ways to read it. */
export interface Log {
  readonly group: string;
  /** Prints the last hour, with version 2 of the AWS CLI. */
  readonly command: string;
  /** Its page in the AWS console. An emulator has none. */
  readonly url: string | undefined;
}

export function locateLog({ aws }: Pick<Source, 'aws'>, group?: string): Log | undefined {
  if (aws === undefined || group === undefined) return undefined;
  const { region, endpoint } = aws;
  const words = [group, '--region', region, ...(endpoint ? ['--endpoint-url', endpoint] : [])];
  const command = `aws logs tail ${words.map(quoteForShell).join(' ')} --since 1h --format short`;
  return { group, command, url: endpoint ? undefined : formatLogsUrl(group, region) };
}

function formatLogsUrl(group: string, region: string): string {
  // The AWS console encodes a name twice, and writes `$` for `%`. So a slash is `$252F`.
  const name = encodeURIComponent(group).replaceAll('%', '$25');
  return `https://${findConsoleHost(region)}/cloudwatch/home?region=${region}#logsV2:log-groups/log-group/${name}/log-events`;
}

function findConsoleHost(region: string): string {
  if (region.startsWith('cn-')) return 'console.amazonaws.cn';
  return region.startsWith('us-gov-') ? 'console.amazonaws-us-gov.com' : 'console.aws.amazon.com';
}
