/*
 * Keeps the order of submissions to a group that start in one *tick*, which means with no `await` between them, as in
 * `Promise.all(list.map(submit))`. Otherwise the submission with the fastest requests would be first in its group.
 *
 * Submissions from different ticks never wait for each other. In a server they belong to different HTTP requests, and
 * one request that hangs must not delay the others.
 */

import { backendOutage } from '../../core/failures/backend-errors.ts';
import { isFailure } from '../../core/failures/failure.ts';
import type { CheckedRequest } from '../submit/job-request.ts';

/** The submissions of one tick whose jobs have the same `group.name`. */
interface Line {
  /** Settles when the latest submission has been validated, and has entered `lastWrites`. */
  lastEntry?: Promise<unknown>;
  /** The write of the latest submission to each group. */
  readonly lastWrites: Map<string | undefined, Promise<unknown>>;
}

export class SubmissionOrder {
  /** The lines of the current tick, by `group.name`. */
  readonly #lines = new Map<string, Line>();

  /**
   * Calls `write` once the request is valid, and this tick's earlier submissions to the same groups have been written.
   *
   * @param groupName - the job's `group.name`. A job without a group has no order to keep, so it waits for nothing
   * @param validation - resolves to the validated request, or to a list of them
   * @throws Failure `submit-unconfirmed` if an earlier submission has failed, and may succeed when it is repeated
   */
  async run<Checked extends CheckedRequest | readonly CheckedRequest[], Result>(
    groupName: string | undefined,
    validation: Promise<Checked>,
    write: (checked: Checked) => Promise<Result>,
  ): Promise<Result> {
    if (groupName === undefined) return write(await validation);
    const line = this.#openLine(groupName);
    // We know a submission's group only after its validation, and a later submission may be validated faster.
    const entry = Promise.allSettled([line.lastEntry, validation]).then(async () => {
      const checked = await validation;
      const groups = listGroups(checked);
      const earlierWrites = groups.map((group) => line.lastWrites.get(group));
      const writing = waitForTurn(earlierWrites).then(() => write(checked));
      for (const group of groups) line.lastWrites.set(group, writing);
      // The object keeps `entry` from waiting for the write, which would hold up the submissions to other groups.
      return { writing };
    });
    line.lastEntry = entry;
    const { writing } = await entry;
    return writing;
  }

  #openLine(groupName: string): Line {
    const existing = this.#lines.get(groupName);
    if (existing) return existing;
    const line: Line = { lastWrites: new Map() };
    this.#lines.set(groupName, line);
    // This callback runs when the current tick has ended.
    void Promise.resolve().then(() => this.#lines.delete(groupName));
    return line;
  }
}

function listGroups(checked: CheckedRequest | readonly CheckedRequest[]): (string | undefined)[] {
  if ('id' in checked) return [checked.group];
  return [...new Set(checked.map(({ group }) => group))];
}

/**
 * Waits for the earlier writes, and throws if one has failed for a reason that may pass. Otherwise:
 * 1. The submission of job A fails during a short outage, and the submission of job B succeeds.
 * 2. The caller repeats both submissions, and A joins the group behind B.
 */
async function waitForTurn(
  earlierWrites: readonly (Promise<unknown> | undefined)[],
): Promise<void> {
  for (const earlierWrite of earlierWrites) {
    try {
      await earlierWrite;
    } catch (error) {
      if (isFailure(error) && error.action === 'give-up') continue;
      throw backendOutage(
        'submit-unconfirmed',
        'this call submitted nothing, because an earlier submission to the same group has failed. Repeat both calls with the same keys, in the same order',
      );
    }
  }
}
