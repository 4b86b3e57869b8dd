/*
 * Plans the order in which to change jobs when an operator retries or cancels many of them with one command. The order
 * matters because jobs wait for each other: for their group, for a concurrency limit, or for their children. A plan is
 * a list of rounds, and each round is a list of sequences of jobs.
 */

import type { JobId } from '../../../../core/ids.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';

/** The jobs of a sequence are changed one after the other. */
type Sequence = readonly JobRow[];

/** The sequences of a round run at the same time, and the next round begins when all have finished. */
type Round = readonly Sequence[];

/**
 * Plans the retry of failed jobs. A retry normally puts a job at the end of its group, so each group's jobs form one
 * sequence, which keeps them in order. Children are retried before their parent, because the parent would fail again if
 * it found that one of its children was still failed.
 */
export function planRetry(jobs: readonly JobRow[]): readonly Round[] {
  const { isParent, countAncestors } = findFamilies(jobs);
  const sequences = splitByGroup(jobs);
  const withParents = sequences.filter((sequence) => sequence.some(isParent));
  const findDepth = (sequence: Sequence) =>
    Math.min(...sequence.filter(isParent).map(countAncestors));
  return [
    sequences.filter((sequence) => !sequence.some(isParent)),
    // A parent can itself be a child, so the most deeply nested parents come first.
    ...splitByRank(withParents, findDepth).reverse(),
  ];
}

/**
 * Plans the cancellation of jobs. Cancelling a job can start another job that was waiting for it, and that the operator
 * wants to cancel too. So we always try to cancel the waiting job first, in these stages:
 * 1. Jobs that wait for their group.
 * 2. Jobs that wait for a limit. It is already their turn in their group, so jobs of stage 1 may be waiting for them.
 * 3. Parents, which would otherwise continue when their children end.
 * 4. All other jobs.
 *
 * Because a parent must come before its children, we run stages 1 to 3 for the top-level jobs, then for their children,
 * and so on. Stage 4 runs once, at the end.
 */
export function planCancel(jobs: readonly JobRow[]): readonly Round[] {
  const { isParent, countAncestors } = findFamilies(jobs);
  const lastStage = 4;
  const findStage = (job: JobRow) => {
    if (job.reason === 'group') return 1;
    if (job.reason === 'limit') return 2;
    return isParent(job) ? 3 : lastStage;
  };
  const waitersAndParents = jobs.filter((job) => findStage(job) !== lastStage);
  const levels = splitByRank(waitersAndParents, countAncestors);
  const rounds = [
    ...levels.flatMap((level) => splitByRank(level, findStage)),
    jobs.filter((job) => findStage(job) === lastStage),
  ];
  // The order within a round doesn't matter, so each job is a sequence of its own.
  return rounds.map((round) => round.map((job) => [job]));
}

/** Returns one sequence for each group, in the order of submission. A job without a group gets its own sequence. */
export function splitByGroup(jobs: readonly JobRow[]): readonly Sequence[] {
  // A job's `incarnation` is a ULID that was generated when the job was submitted, and ULIDs sort by time.
  const sorted = jobs.toSorted((a, b) => (a.incarnation < b.incarnation ? -1 : 1));
  return [...Map.groupBy(sorted, ({ group, id }) => group ?? id).values()];
}

/** Works out how these jobs are related. Parents and children that are not in `jobs` are ignored. */
function findFamilies(jobs: readonly JobRow[]) {
  const parents = new Map(jobs.map(({ id, parent }) => [id, parent?.id]));
  const parentIds = new Set(parents.values());
  return {
    isParent: ({ id }: JobRow) => parentIds.has(id),
    countAncestors({ id }: JobRow): number {
      // We stop at a job that we have already seen, because the chain of parents can form a cycle. That can happen if a
      // job has expired, and its key was then used again for one of its descendants.
      const chain = new Set<JobId>();
      for (let next: JobId | undefined = id; next && parents.has(next) && !chain.has(next);) {
        chain.add(next);
        next = parents.get(next);
      }
      return chain.size - 1;
    },
  };
}

/** Groups the items by the number that `findRank` returns, and puts the lowest number first. */
function splitByRank<Item>(items: readonly Item[], findRank: (item: Item) => number): Item[][] {
  const ranks = [...new Set(items.map(findRank))].sort((a, b) => a - b);
  return ranks.map((rank) => items.filter((item) => findRank(item) === rank));
}
