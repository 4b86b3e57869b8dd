// Collects the defaults of `retry` and `poison`, from the times at which failing code is tried again.

import {
  type Duration,
  defineConsumer,
  defineJob,
  defineQueue,
  hours,
  minutes,
  type RetrySettings,
  seconds,
  unavailable,
} from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { emptyJob, emptyQueue } from './empty.ts';
import { valueFact } from './surface-file.ts';

const owners = ['defineJob', 'defineQueue', 'defineConsumer'] as const;
type Owner = (typeof owners)[number];

export async function collectRetryDefaults(): Promise<string[]> {
  const facts: string[] = [];
  for (const owner of owners) {
    const { times, isDeadLettered } = await runFailingCode(owner, {});
    const outage = unavailable('down', 'the provider is down', { retryAfter: minutes(30) });
    const waited = await runFailingCode(owner, { maxAttempts: 1 }, outage);
    const lastTry = hours(Math.floor((waited.times.at(-1) ?? 0) / hours(1)));
    facts.push(
      valueFact(owner, 'retry.maxAttempts', times.length),
      valueFact(owner, 'retry.baseDelay', await confirmDelay(owner, 'baseDelay', seconds(5))),
      valueFact(owner, 'retry.maxDelay', await confirmDelay(owner, 'maxDelay', minutes(15))),
      valueFact(owner, 'retry.maxUnavailable', lastTry),
    );
    if (owner !== 'defineJob')
      facts.push(valueFact(owner, 'poison', isDeadLettered ? 'dead-letter' : 'block'));
  }
  return facts;
}

/**
 * The delays between attempts are random, so we can't read a setting from them. But they come from a seed, so a run that
 * sets the default value explicitly has the same delays as a run that leaves the setting out.
 */
async function confirmDelay(
  owner: Owner,
  name: 'baseDelay' | 'maxDelay',
  value: Duration,
): Promise<Duration | string> {
  const maxAttempts = 10;
  const implicit = await runFailingCode(owner, { maxAttempts });
  const explicit = await runFailingCode(owner, { maxAttempts, [name]: value });
  return implicit.times.join() === explicit.times.join() ? value : 'another value';
}

/** Returns the time of each attempt, in milliseconds since the start. */
async function runFailingCode(owner: Owner, retry: RetrySettings, error = new Error('a bug')) {
  const times: number[] = [];
  const fail = async (): Promise<void> => {
    times.push(local.clock.now() - start);
    throw error;
  };
  const job = defineJob({
    ...emptyJob,
    name: 'invoice',
    ...(owner === 'defineJob' && { retry, run: fail }),
  });
  const queue = defineQueue({ ...emptyQueue, name: 'orders', retry, handle: fail });
  const consumer = defineConsumer({ name: 'mailer', events: job, retry, handle: fail });
  const consumers = owner === 'defineConsumer' ? [consumer] : [];
  await using local = await startLocal({ jobs: [job], queues: [queue], consumers });
  const start = local.clock.now();

  if (owner === 'defineQueue') await local.queue(queue).send(null, { group: 'ada' });
  else await local.jobs.submit(job, { key: 'inv-1', input: null });
  await local.clock.advance(hours(40));

  const deadLetters = [queue, ...consumers].flatMap((each) => local.queue(each).deadLetters());
  return { times, isDeadLettered: deadLetters.length > 0 };
}
