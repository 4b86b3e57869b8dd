import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findRecord, listRecords } from '../../../../lib/jobs/row/records.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { type Checker, findWrittenJobs, type JobChange, readJob } from './checker.ts';

/** Checks that each child is created once, that a parent goes on only after all of them, and that a cancel reaches them. */
export function createChildrenChecker(): Checker {
  /** By the parent's incarnation and its step, and then by the child's position. */
  const families = new Map<string, Map<string, JobRow>>();

  function recordChild(child: JobRow): string | undefined {
    const { parent } = child;
    if (parent === undefined) return undefined;
    const key = `${parent.incarnation} ${parent.step}`;
    const family = families.get(key) ?? new Map<string, JobRow>();
    const position = `${parent.index} of child batch ${parent.batch}`;
    const earlier = family.get(position) ?? child;
    families.set(key, family.set(position, child));
    if (earlier.incarnation === child.incarnation) return undefined;
    return `child ${position} of job ${parent.id} was created twice`;
  }

  /** A child that an operator has retried counts as ended. */
  function listOpenChildren({ incarnation }: JobRow, step: string): readonly JobRow[] {
    const children = [...(families.get(`${incarnation} ${step}`)?.values() ?? [])];
    return children.filter(({ lastEvent }) => lastEvent === 0);
  }

  function checkWakeUp({ before, after }: JobChange): string | undefined {
    const [child] = listRecords(after, 'children')
      .filter(([step, { endedAt }]) => endedAt !== findRecord(before, 'children', step)?.endedAt)
      .flatMap(([step]) => listOpenChildren(after, step));
    return child && `job ${after.id} went on before its child ${child.id} had ended`;
  }

  function checkCancellation({ after: parent }: JobChange): string | undefined {
    if (parent.status !== 'cancelled' || parent.dueKey?.startsWith('check#')) return undefined;
    const child = listRecords(parent, 'children')
      .flatMap(([step]) => listOpenChildren(parent, step))
      .find(({ cancelRequestedAt }) => cancelRequestedAt === undefined);
    return child && `job ${parent.id} was cancelled, but its child ${child.id} was not`;
  }

  return {
    checkEffect: (effect) => findWrittenJobs(effect).map(recordChild).find(Boolean),
    checkJobChange: (change) => checkWakeUp(change) ?? checkCancellation(change),
  };
}

/** Checks that a child is erased, or expires, only once its parent can never run again. */
export function createErasedChildChecker(parts: LocalParts): Checker {
  const hasEndedForGood = (job: JobRow) =>
    job.erasedAt !== undefined ||
    job.status === 'succeeded' ||
    (job.status === 'cancelled' && !job.parent) ||
    (job.closure === 'erase' && hasEnded(job));
  return {
    checkJobChange({ before, after: child }) {
      if (!child.parent || child.erasedAt === before.erasedAt) return undefined;
      const parent = readJob(parts, child.parent.id);
      if (parent?.incarnation !== child.parent.incarnation || hasEndedForGood(parent))
        return undefined;
      return `job ${child.id} was erased while its parent ${parent.id} was ${parent.status}`;
    },
  };
}
