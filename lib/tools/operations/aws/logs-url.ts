/** Returns the page of CloudWatch that lists the log groups whose names contain that of a queue. */
export function formatLogsUrl(
  queue: string,
  { region, stack }: { readonly region: string; readonly stack: string | undefined },
): string {
  // CloudFormation names a log group after its logical id, which has no dashes. Terraform keeps them.
  const filter = stack === undefined ? queue : queue.replaceAll('-', '');
  return `https://${findConsoleHost(region)}/cloudwatch/home?region=${region}#logsV2:log-groups$3FlogGroupNameFilter$3D${filter}`;
}

function findConsoleHost(region: string): string {
  if (region.startsWith('cn-')) return 'console.amazonaws.cn';
  return region.startsWith('us-gov-') ? 'console.amazonaws-us-gov.com' : 'console.aws.amazon.com';
}
