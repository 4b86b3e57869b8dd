import type { SendResult } from '../../../lib/core/ports/sender.ts';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import { runJob, runRelay, submit } from '../../support/relay.ts';

export const sent: SendResult = { kind: 'sent' };
export const outage: SendResult = { kind: 'outage', reason: 'throttled' };
export const refused: SendResult = { kind: 'refused', reason: 'too large' };

/** Runs a job for each key. The writes that ended them are still in the stream. */
export async function createEndedJobs(...keys: readonly string[]): Promise<TestBackend> {
  const backend = createTestBackend();
  backend.deployed['count'] = {};
  for (const key of keys) await submit(backend, key);
  await runRelay(backend);
  for (const key of keys) await runJob(backend, key);
  backend.sent.length = 0;
  backend.telemetry.length = 0;
  return backend;
}

/** Lets `respond` decide about each message, by the key of its job. Returns the sizes of the requests. */
export function respondWith(
  backend: TestBackend,
  respond: (key: string, target: string) => SendResult,
): readonly number[] {
  const sizes: number[] = [];
  backend.sender.send = async (target, messages) => {
    if (messages[0]?.isEarly) return messages.map(() => sent);
    sizes.push(messages.length);
    return messages.map((entry) => {
      const result = respond(JSON.parse(entry.body).key, target);
      if (result.kind === 'sent') backend.sent.push({ target, entry });
      return result;
    });
  };
  return sizes;
}

/** Changes a job's row as a person would, and returns its partition key. */
export async function editJob({ store }: TestBackend, key: string, set: Row): Promise<string> {
  const rowKey = jobRowKey(createJobId('count', key));
  await store.commit([{ kind: 'update', table: 'jobs', key: rowKey, when: [], set }]);
  return String(rowKey['pk']);
}

export const listTelemetry = ({ telemetry }: TestBackend, kind: string) =>
  telemetry.filter((event) => event.kind === kind);
