// A service whose handlers read, decide, refuse, and sometimes write nothing, and a plain model of it.

import * as z from 'zod';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  permanent,
  type QueueContext,
} from '../../../lib/index.ts';

const Account = z.object({
  id: z.string(),
  cents: z.int(),
  status: z.string(),
  /** The ids of the changes that were saved, in order. */
  log: z.array(z.string()),
});
export type Account = z.infer<typeof Account>;
export const accounts = defineTable({ name: 'accounts', item: Account, partitionKey: 'id' });
export const newAccount: Account = { id: 'ada', cents: 100, status: 'active', log: [] };

const Change = z.object({
  id: z.string(),
  cents: z.int().optional(),
  status: z.string().optional(),
  /** How many of its first runs fail. */
  failures: z.int().optional(),
});
export type Change = z.infer<typeof Change>;

/** The business rule. It returns the same account if nothing changes. */
function decide(account: Account, change: Change): Account | 'refused' {
  const { id, cents = 0, status = account.status } = change;
  if (account.cents + cents < 0) return 'refused';
  if (cents === 0 && status === account.status) return account;
  return { ...account, cents: account.cents + cents, status, log: [...account.log, id] };
}

/** The model: each change runs once, in order. */
export function applyInOrder(start: Account, changes: readonly Change[]) {
  let account = start;
  const refused: string[] = [];
  for (const change of changes) {
    const next = decide(account, change);
    if (next === 'refused') refused.push(change.id);
    else account = next;
  }
  return { account, refused };
}

export interface Setup {
  readonly code?: 'handle' | 'handleBatch' | 'consumer';
  readonly inbox?: true | { id(message: { readonly body: Change }): string };
  readonly poison?: 'block';
  readonly runOn?: 'container';
}

/** For a consumer, each change is the event of one of these jobs. */
export const changeJob = defineJob({
  name: 'change',
  input: Change,
  group: () => newAccount.id,
  run: async (job) => job.input,
});

export function defineChanges({ code = 'handle', inbox, ...settings }: Setup) {
  const runs: string[] = [];
  type Context = QueueContext<typeof accounts>;

  /** `batch.account` passes the unsaved result of one message of `handleBatch` to the next. */
  async function handle(change: Change, context: Context, batch: { account?: Account } = {}) {
    runs.push(change.id);
    if (runs.filter((id) => id === change.id).length <= (change.failures ?? 0))
      throw new Error('the partner is busy');
    const before = batch.account ?? (await context.tables.get(accounts, { id: newAccount.id }));
    const item = decide(before as Account, change);
    if (item === 'refused') throw permanent('too-little', 'the account holds too little');
    batch.account = item;
    return item === before ? undefined : context.done({ writes: [{ put: accounts, item }] });
  }

  async function handleBatch(messages: readonly { body: Change }[], context: Context) {
    const batch = {};
    const results = [];
    for (const { body } of messages)
      results.push(await handle(body, context, batch).catch((error: Error) => error));
    return results;
  }

  const common = { ...settings, name: 'changes', uses: [accounts], retry: { maxAttempts: 3 } };
  const queue = { ...common, schema: Change, ...(inbox && { inbox }) };
  if (code === 'handleBatch') return defineQueue({ ...queue, handleBatch });
  if (code === 'handle')
    return defineQueue({ ...queue, handle: ({ body }, context) => handle(body, context) });
  return defineConsumer({
    ...common,
    events: changeJob,
    handle: async (event, context) =>
      event.type === 'change.succeeded' ? handle(event.data, context) : undefined,
  });
}
