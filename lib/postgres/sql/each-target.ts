/**
 * Returns a `from` clause with the oldest rows of each target, under the name `of_target`.
 *
 * The index of the outbox begins with the target. Each target is therefore read by itself, and the backlog of one that
 * is down doesn't slow the others.
 *
 * @param limit - SQL for the number of rows per target
 * @param condition - SQL that a row of `outbox` must meet to count towards the limit
 */
export function readEachTarget(limit: string, condition = 'true'): string {
  return `lanekeeper.targets, lateral (
        select * from lanekeeper.outbox
        where target = targets.name and position is not null and (${condition})
        order by position limit ${limit}) as of_target`;
}
