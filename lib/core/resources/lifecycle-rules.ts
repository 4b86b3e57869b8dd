import { storedNames } from '../stored/s3-keys.ts';

/** The parts of an S3 lifecycle rule that decide whether it removes current objects. */
interface LifecycleRule {
  readonly status: string | undefined;
  readonly prefix: string | undefined;
  /** lanekeeper's objects have no tags. */
  readonly needsTags: boolean;
  readonly expires: boolean;
  readonly storageClasses: readonly (string | undefined)[];
}

const ownPrefixes: readonly string[] = ['inputs/', 'results/', storedNames.prefix];

/** Lists lanekeeper's prefixes whose objects a rule deletes, or moves to where they must be restored before a read. */
export function findLostPrefixes(rule: LifecycleRule): readonly string[] {
  const { status, prefix = '', needsTags, expires, storageClasses } = rule;
  const archives = storageClasses.some((name) => name === 'GLACIER' || name === 'DEEP_ARCHIVE');
  if (status !== 'Enabled' || needsTags || !(expires || archives)) return [];
  // In a CDK app, a prefix that is known only at deployment is an object.
  if (typeof prefix !== 'string') return [];
  return ownPrefixes.filter((own) => own.startsWith(prefix) || prefix.startsWith(own));
}
