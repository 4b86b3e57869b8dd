/** The key of an *entry*: the row by which a job waits in the line of a group or limit. */
export type EntryKey = { readonly pk: string; readonly sk: string };

export const entryPrefix = 'waiting#';

/** Returns the key of an entry in the line of a group. The zeros make tickets sort as numbers do. */
export function ticketKey(line: string, ticket: number): EntryKey {
  return { pk: line, sk: entryPrefix + String(ticket).padStart(17, '0') };
}

export const parseTicket = ({ sk }: EntryKey): number => Number(sk.slice(entryPrefix.length));

export const isGroupLine = (line: string): boolean => line.startsWith('group#');
