import { FilterLogEventsCommand } from '@aws-sdk/client-cloudwatch-logs';
import { listLogGroups } from './clean-up.ts';
import type { Run } from './stack.ts';

/** Returns the first lines of each function's log that look like an error. Some are from the planned failures. */
export async function readErrorLines({ clients, name }: Run): Promise<string[]> {
  const filterPattern = '?ERROR ?Error ?error ?denied ?Denied';
  const lines: string[] = [];
  for (const logGroupName of await listLogGroups(clients, name)) {
    const command = new FilterLogEventsCommand({ logGroupName, filterPattern, limit: 5 });
    const { events = [] } = await clients.logs.send(command);
    for (const { message = '' } of events)
      lines.push(`${logGroupName}: ${message.trim().slice(0, 600)}`);
  }
  return lines;
}
