import type { Envelope } from '../../core/cloud-event.ts';
import type { JobId } from '../../core/ids.ts';
import type { MessageContext } from '../../core/invocation/handler-context.ts';
import { checkTurn } from '../debounce/check-turn.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import type { Engine } from '../engine/engine.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { handOver } from './hand-over.ts';
import { awaitStartTime } from './keep-rate.ts';

/**
 * Does what a `debounce` or a rate limit requires before the *claim*, the write with which a worker takes a job. A job
 * that has neither setting costs no request.
 *
 * - `claim`: the worker may claim the job now.
 * - `done`: the job has ended or is waiting, so it no longer needs this message.
 * - `changed`: the job's row has changed meanwhile, so the message's next delivery has to try again.
 */
export async function prepareClaim(
  engine: Engine,
  { debounce, limit }: JobDefinition,
  jobMessage: Envelope,
  context: MessageContext,
): Promise<'claim' | 'done' | 'changed'> {
  const hasRateLimit = limit?.interval !== undefined;
  if (!debounce && !hasRateLimit) return 'claim';
  // A duplicate or outdated message must not use up a start time. We leave it to the claim to reject such a message.
  const job = await readWellFormedJob(engine.store, jobMessage.subject as JobId);
  if (job?.status !== 'queued' || job.queuedVersion !== jobMessage.version) return 'claim';

  // The debounce comes first, so that a job that won't run doesn't use up a start time either.
  const verdict = await checkTurn({ ...engine, scope: context }, job);
  if (verdict === 'changed') return verdict;
  if (verdict !== 'claim') {
    await handOver(engine, verdict, context);
    return 'done';
  }
  if (!hasRateLimit) return 'claim';
  const start = await awaitStartTime(engine, job, context);
  return start === 'postponed' ? 'done' : start;
}
