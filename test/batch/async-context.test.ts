import { AsyncLocalStorage } from 'node:async_hooks';
import middy from '@middy/core';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import {
  createJobs,
  defineJob,
  fifoHandler,
  hours,
  type SqsHandler,
  streamHandler,
} from '../../lib/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../support/backend.ts';
import { advanceUntilSettled, runRelay } from '../support/count-job.ts';
import { createQueueHandler } from '../support/queues.ts';

const tenant = new AsyncLocalStorage<string>();

type RecordTenant = (expected: string | undefined) => void;

/** Returns a function that records the tenant that its caller expects, and the one that it has. */
function watchTenants() {
  const seen: string[] = [];
  const recordTenant: RecordTenant = (expected) =>
    void seen.push(`${expected}=${tenant.getStore()}`);
  return { recordTenant, list: () => seen.toSorted() };
}

const createHandle = (recordTenant: RecordTenant) => async (message: { groupId: string }) => {
  recordTenant(message.groupId);
};

it.each<[string, (recordTenant: RecordTenant) => SqsHandler]>([
  ['handle', (recordTenant) => fifoHandler({ parse: String, handle: createHandle(recordTenant) })],
  [
    'handle with a backend',
    (recordTenant) =>
      createQueueHandler(
        { parse: String, handle: createHandle(recordTenant) },
        createTestBackend(),
      ),
  ],
  [
    'handle under middy',
    (recordTenant) => middy(fifoHandler({ parse: String, handle: createHandle(recordTenant) })),
  ],
  [
    'handleBatch',
    (recordTenant) =>
      fifoHandler({
        parse: String,
        handleBatch: (list) => Promise.all(list.map(createHandle(recordTenant))),
      }),
  ],
])('runs %s in the async context of its invocation', async (_, createHandler) => {
  const { recordTenant, list } = watchTenants();
  const handler = createHandler(recordTenant);
  const context = createContext(createTestBackend());

  await Promise.all(
    ['A', 'B'].map((id) => {
      const event = createSqsEvent(createRecord(`${id}1`), createRecord(`${id}2`));
      return tenant.run(id, () => handler(event, context));
    }),
  );

  expect(list()).toEqual(['A=A', 'A=A', 'B=B', 'B=B']);
});

it('runs the handle of a stream in the async context of its invocation', async () => {
  const { recordTenant, list } = watchTenants();
  const handler = streamHandler({
    source: 'kinesis',
    parse: String,
    handle: async ({ key }) => recordTenant(key),
  });
  const context = createContext(createTestBackend());

  await Promise.all(
    ['A', 'B'].map((id) => {
      const kinesis = { partitionKey: id, sequenceNumber: '1', data: btoa('{}') };
      const record = { eventSource: 'aws:kinesis', eventID: id, eventSourceARN: 'arn', kinesis };
      return tenant.run(id, () => handler({ Records: [record] } as never, context));
    }),
  );

  expect(list()).toEqual(['A=A', 'B=B']);
});

it('runs the schema of a notification and retry.classify in the async context of the call', async () => {
  const { recordTenant, list } = watchTenants();
  const backend = createTestBackend();
  const job = defineJob({
    name: 'steps',
    input: v.null(),
    notifications: { vote: v.custom<null>(() => recordTenant('wait') ?? true) },
    retry: { classify: () => void recordTenant('step') },
    async run(attempt) {
      await tenant.run('wait', () => attempt.waitFor('vote', { timeout: hours(1) }));
      await tenant.run('step', () => attempt.step('a', () => Promise.reject(new Error('broken'))));
    },
  });
  const jobs = createJobs(backend);
  await jobs.submit(job, { key: 'a', input: null });
  await tenant.run('wait', () => jobs.notify(job, 'a', { name: 'vote', id: 'n', data: null }));
  await runRelay(backend);

  const event = createSqsEvent(createRecord('A1', { body: backend.sent[0]?.entry.body ?? '' }));
  await advanceUntilSettled(backend, createHandlerOn(job, backend)(event, createContext(backend)));

  expect(list().filter((entry) => entry.startsWith('wait'))).toEqual(['wait=wait', 'wait=wait']);
  expect(list()).toContain('step=step');
});
