import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { type Backend, defineConsumer, hours, snapshotProjection } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend } from '../../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  getEnvelopes,
  statesProjection,
  storeJobs,
  sumsProjection,
} from '../../support/copy-job.ts';
import { defineQueues, type HandlerFactory } from '../../support/queues.ts';
import { own } from '../../support/tables.ts';

const job = createCopyJobRow('a');
const [first] = getEnvelopes(job) as [Envelope];
const defaults = { name: 'c', events: copyJob } as const;
const handle = async () => {};
const key = { pk: 'a', sk: 'row' };

async function startWithEvent(createHandler: HandlerFactory) {
  const local = await startLocal({ ...defineQueues({ 'c.fifo': createHandler }, [own]) });
  await local.queue('c.fifo').send(first as never, { group: 'A' });
  return local;
}

it.each<[string, HandlerFactory]>([
  ['an inbox', (backend) => createHandlerOn(defineConsumer({ ...defaults, handle }), backend)],
  [
    'a snapshot',
    (backend) =>
      createHandlerOn(defineConsumer({ ...defaults, projections: [statesProjection()] }), backend),
  ],
  [
    'a delta',
    (backend) =>
      createHandlerOn(defineConsumer({ ...defaults, projections: [sumsProjection()] }), backend),
  ],
])('reports no duplicate if the response to the commit of %s is lost', async (_, createHandler) => {
  await using local = await startWithEvent(createHandler);
  local.faults.loseResponse('commit');

  await local.runUntilIdle();

  expect(local.telemetry('response-lost')).toHaveLength(1);
  expect(local.telemetry('message-done')).toHaveLength(1);
  expect(local.telemetry('event-duplicate')).toEqual([]);
});

describe.each([
  ['refuses', async () => false],
  ['throws on', () => Promise.reject(new TypeError('a field is missing'))],
])('an event that the schema of an old consumer %s', (_, oldCheck) => {
  function createConsumer(check: () => Promise<boolean>) {
    const validate = async (value: unknown) =>
      (await check()) ? { value } : { issues: [{ message: 'unknown format' }] };
    const events = { 'copy.succeeded': { '~standard': { ...z.unknown()['~standard'], validate } } };
    return (backend: Backend) =>
      createHandlerOn(defineConsumer({ ...defaults, events, handle }), backend);
  }

  it('waits for the new consumer', async () => {
    let isDeployed = false;
    await using local = await startWithEvent(createConsumer(async () => isDeployed || oldCheck()));
    await local.clock.advance(hours(2));

    isDeployed = true;
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(1);
  });

  it('becomes a dead letter after a day', async () => {
    await using local = await startWithEvent(createConsumer(oldCheck));

    await local.clock.advance(hours(23.9));
    expect(local.queue('c.fifo').waiting()).toHaveLength(1);
    // By now, the six attempts are 15 minutes apart.
    await local.clock.advance(hours(2));
    expect(local.queue('c.fifo').deadLetters()).toMatchObject([{ code: 'event-data-invalid' }]);
  });
});

it.each([undefined, null, 'text'])(
  'refuses a snapshot with the fields %s instead of removing its row',
  async (fields) => {
    const change = () => ({ kind: 'put', key, fields }) as never;
    const projections = [snapshotProjection({ events: copyJob, name: 's', table: 'own', change })];
    await using local = await startWithEvent((backend) =>
      createHandlerOn(defineConsumer({ ...defaults, projections }), backend),
    );

    await local.runUntilIdle();

    expect(local.queue('c.fifo').deadLetters()).toMatchObject([
      { code: 'projection-change-invalid' },
    ]);
    expect(local.row('own', key)).toBeUndefined();
  },
);

it('refuses handle beside projections', () => {
  const settings = { ...defaults, handle, projections: [statesProjection()] };

  expect(() => createHandlerOn(defineConsumer(settings as never), createTestBackend())).toThrow(
    'exactly one of the settings "handle", "handleBatch" and "projections"',
  );
});

it('needs no table for an inbox with projections', async () => {
  const settings = { name: 'c', events: copyJob, projections: [statesProjection()] };
  await using local = await startWithEvent((backend) =>
    createHandlerOn(defineConsumer(settings), backend),
  );

  await local.runUntilIdle();

  expect(local.row('own', { pk: job.id, sk: 'row' })).toMatchObject({ id: first.id });
});

it('blocks the group of an event whose gap a malformed row cannot fill, until the row is repaired', async () => {
  const projections = [sumsProjection('fill')];
  await using local = await startLocal({
    ...defineQueues(
      {
        'c.fifo': (backend) =>
          createHandlerOn(defineConsumer({ ...defaults, projections }), backend),
      },
      [own],
    ),
  });
  await storeJobs(local.backend, { ...job, events: [null as never] });
  await local.queue('c.fifo').send(getEnvelopes(job)[1] as never, { group: 'A' });

  await local.clock.advance(hours(0.5));
  expect(local.queue('c.fifo').deadLetters()).toEqual([]);
  expect(local.telemetry('message-failed')[0]?.failure.message).toContain('"events.0" is missing');

  await storeJobs(local.backend, job);
  await local.clock.advance(hours(0.3));
  expect(local.telemetry('gap-filled')).toHaveLength(1);
});
