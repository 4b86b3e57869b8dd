// Lists a job's children in the order in which it has started them. children.ts explains how they are stored.

import { fatal } from '../../../core/failures/failure.ts';
import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import { childBatchSize } from '../../../core/stored/child-keys.ts';
import { readChildBatches } from '../../../jobs/row/child-batches.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { formatCount, pickVerb } from '../format.ts';
import { type Page, refusePage } from '../page.ts';
import type { JobSource } from '../source.ts';
import { listPresent, say } from '../text.ts';
import { listChildSteps } from './children.ts';
import { readRows, requireJob } from './rows.ts';
import { summarizeJob } from './state.ts';
import type { JobSummary } from './views.ts';

/** The value of `hasSucceeded` that a child batch has for each outcome. */
const outcomes = { 'failed or cancelled': false, unfinished: undefined, succeeded: true } as const;

export const childOutcomes = Object.keys(outcomes) as readonly (keyof typeof outcomes)[];

interface ChildQuery {
  readonly id: JobId;
  /** The name of a `job.all` or `job.call`. */
  readonly step?: string | undefined;
  readonly outcome?: keyof typeof outcomes | undefined;
  /** The hash of a step's name, and the index of the child with which the page begins, as in `a1b2:40`. */
  readonly after?: string | undefined;
}

/** A page ends at the first of these limits. Looking through 10,000 children takes about 130 read units. */
const maxPerPage = { matches: 25, children: 10_000, steps: 50 } as const;

/** @throws Failure `job-missing`, `name-unknown` or `page-invalid` */
export async function listChildren(
  { backend: { store, clock } }: JobSource,
  query: ChildQuery,
): Promise<Page<JobSummary>> {
  const { ids, next } = await findChildren(store, await requireJob(store, query.id), query);
  const { jobs, unreadable } = await readRows(store, ids);
  const deleted = ids.length - jobs.length - unreadable.length;
  return {
    items: jobs.map((job) => summarizeJob(job, clock.now())),
    next,
    incomplete: listPresent(
      deleted > 0 &&
        say`${formatCount(deleted, 'child', 'children')} of this page ${pickVerb(deleted, 'has', 'have')} expired.`,
      ...unreadable.map(({ id, reason }) => say`Could not read ${id}: ${reason}`),
    ),
  };
}

async function findChildren(store: Store, parent: JobRow, query: ChildQuery) {
  const ids: JobId[] = [];
  let checked = 0;
  for await (const child of readRemainingChildren(store, parent, query)) {
    const { id, hasSucceeded, stepsRead, cursor } = child;
    const matches = query.outcome === undefined || outcomes[query.outcome] === hasSucceeded;
    const isFull = matches && ids.length === maxPerPage.matches;
    if (isFull || checked === maxPerPage.children || stepsRead >= maxPerPage.steps)
      return { ids, next: cursor };
    checked += 1;
    if (matches) ids.push(id);
  }
  return { ids, next: undefined };
}

async function* readRemainingChildren(store: Store, parent: JobRow, query: ChildQuery) {
  for (const [stepsRead, { step, first }] of listRemainingSteps(parent, query).entries()) {
    const from = Math.floor(first / childBatchSize);
    for await (const { number, children } of readChildBatches(store, parent, step, { from })) {
      const start = number * childBatchSize;
      yield* children
        .map((child, i) => ({ ...child, stepsRead, cursor: `${step}:${start + i}` }))
        .slice(Math.max(0, first - start));
    }
  }
}

/** Returns the steps that the earlier pages haven't finished, each with the index of its first remaining child. */
function listRemainingSteps(parent: JobRow, { step: name, after }: ChildQuery) {
  const steps = listChildSteps(parent).filter((each) => name === undefined || each.name === name);
  if (name !== undefined && steps.length === 0)
    throw fatal('name-unknown', `the job has started no children in a step named "${name}"`);
  const [, hash, index = 0] = /^(.+):(\d+)$/.exec(after ?? '') ?? [];
  const start = after === undefined ? 0 : steps.findIndex(({ step }) => step === hash);
  if (start === -1) throw refusePage(after);
  return steps.slice(start).map(({ step }, i) => ({ step, first: i === 0 ? Number(index) : 0 }));
}
