/*
 * The app that wrote the dump of format 1. It stands for a user's code, so it uses only public imports, and it changes
 * only together with an upgrade step in the changelog.
 */

import type { PGlite } from '@electric-sql/pglite';
import { defineConfig } from 'lanekeeper';
import {
  defineFamily,
  defineOrderedJobs,
  definePacedJobs,
  defineSingleJobs,
  defineWaitingJobs,
} from './jobs.ts';
import { defineLedger } from './ledger.ts';
import type { Outside } from './outside.ts';
import { defineConsumers, defineQueues } from './queues.ts';

export type Shop = ReturnType<typeof defineShop>;

export function defineShop(outside: Outside, database: PGlite) {
  const { postgres, entries, prices, booking } = defineLedger(database);
  const jobs = {
    ...defineOrderedJobs(outside),
    ...definePacedJobs(outside),
    ...defineWaitingJobs(outside),
    ...defineFamily(outside),
    ...defineSingleJobs(outside),
    booking,
  };
  const queues = { ...defineQueues(outside), entries, prices };
  const consumers = defineConsumers(outside, jobs);
  const config = defineConfig({
    jobs: Object.values(jobs),
    queues: Object.values(queues),
    consumers: Object.values(consumers),
    postgres,
  });
  return { ...jobs, ...queues, ...consumers, postgres, config };
}
