import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { classifyError } from '../../../lib/core/failures/classify-error.ts';
import { identifyError, parseErrorName } from '../../../lib/core/stored/error-ids.ts';
import { nameError } from '../../../lib/core/stored/error-names.ts';
import { defineJob, hours, minutes, permanent, seconds, unavailable } from '../../../lib/index.ts';
import { startLocalSource } from '../../support/local-source.ts';

describe('the id of an error', () => {
  const identify = (error: unknown) => identifyError(classifyError(error).failure);

  it('is the same for messages that differ only in ids, addresses and later lines', () => {
    const id = identify(new TypeError('order ord_17x of ada@example.com has no total\nat home'));

    expect(parseErrorName(id)).toBe('TypeError');
    expect(identify(new TypeError('order ord_9 of bob@example.com has no total'))).toBe(id);
    expect(identify(new TypeError('order ord_9 of bob@example.com has no items'))).not.toBe(id);
    expect(identify(permanent('card-declined', 'the card was declined'))).toBe(
      identify(permanent('card-declined', 'the card has expired')),
    );
  });

  it('names what went wrong with a connection, and the failure has the host', () => {
    const cause = Object.assign(new Error('getaddrinfo'), {
      code: 'EAI_AGAIN',
      hostname: 'crm.example',
    });
    const { failure } = classifyError(new TypeError('fetch failed', { cause }));

    expect(nameError(failure)).toBe('EAI_AGAIN');
    expect(failure.facts).toMatchObject({ host: 'crm.example' });
  });
});

describe('the index of errors', () => {
  it('has a job from its first failed attempt until it polls, succeeds or is cancelled', async () => {
    let state: 'down' | 'polling' | 'declined' | 'fine' = 'down';
    const sync = defineJob({
      name: 'sync',
      input: z.null(),
      async run(job) {
        if (state === 'down') throw unavailable('crm-down', 'the CRM is down');
        if (state === 'declined') throw permanent('declined', 'declined');
        return state === 'polling' ? job.retryLater({ after: minutes(1) }) : undefined;
      },
    });
    const started = startLocalSource({ jobs: [sync] });
    await using local = started.local;
    const listEntries = () => started.store.rawRows('jobs').filter(({ errorKey }) => errorKey);
    async function continueWith(next: typeof state) {
      state = next;
      await local.clock.advance(hours(1));
      return listEntries();
    }
    const errorAt = local.clock.now();
    await local.jobs.submit(sync, { key: 'a', input: null });
    await local.jobs.submit(sync, { key: 'b', input: null });
    await local.clock.advance(seconds(1));

    const retrying = {
      errorKey: expect.stringMatching(/^sync#retrying#/),
      errorAt,
      error: { id: expect.stringMatching(/^crm-down\./) },
    };
    expect(await continueWith('down')).toMatchObject([retrying, retrying]);
    expect(await continueWith('polling')).toEqual([]);
    const failed = {
      errorKey: expect.stringMatching(/^sync#expected#/),
      error: { id: expect.stringMatching(/^declined\./), expected: true },
    };
    expect(await continueWith('declined')).toMatchObject([failed, failed]);
    await local.jobs.cancel(sync, 'a');
    await local.jobs.retry(sync, 'b');
    expect(await continueWith('fine')).toEqual([]);
  });
});
