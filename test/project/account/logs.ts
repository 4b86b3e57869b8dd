import { paginateFilterLogEvents } from '@aws-sdk/client-cloudwatch-logs';
import { listLogGroups } from './clean-up.ts';
import type { Clients } from './clients.ts';
import type { Run } from './stack.ts';

/** Returns all lines of the functions' logs, by the name of their log group. There are only a few thousand. */
export async function readLogs({ clients, name }: Run): Promise<Map<string, string[]>> {
  const logs = new Map<string, string[]>();
  for (const group of await listLogGroups(clients, name))
    logs.set(group, await readLogGroup(clients, group));
  return logs;
}

export async function readLogGroup(clients: Clients, logGroupName: string): Promise<string[]> {
  const lines: string[] = [];
  for await (const page of paginateFilterLogEvents({ client: clients.logs }, { logGroupName }))
    lines.push(...(page.events ?? []).map(({ message = '' }) => message.trim()));
  return lines;
}

/** Returns the first lines of each function's log that look like an error. Some are from the planned failures. */
export async function readErrorLines(run: Run): Promise<string[]> {
  return [...(await readLogs(run))].flatMap(([group, lines]) =>
    lines
      .filter((line) => /error|denied/i.test(line))
      .slice(0, 5)
      .map((line) => `${group}: ${line.slice(0, 600)}`),
  );
}
