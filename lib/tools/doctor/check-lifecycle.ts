import { GetBucketLifecycleConfigurationCommand, type LifecycleRule } from '@aws-sdk/client-s3';
import { getErrorName } from '../../aws/errors.ts';
import { resolveBucket } from '../../aws/settings.ts';
import { findLostPrefixes } from '../../core/resources/lifecycle-rules.ts';
import type { DoctorContext } from './context.ts';
import {
  catchAsFindings,
  type DoctorReport,
  type Finding,
  formatAwsCommand,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** Checks that no lifecycle rule of the bucket removes inputs or results. */
export async function checkLifecycle(context: DoctorContext): Promise<DoctorReport> {
  const bucket: Resource = { kind: 'bucket', id: resolveBucket(context.settings), names: [] };
  if (bucket.id === '') return { findings: [], checked: [] };
  const findings = await context
    .access(bucket, 's3:GetLifecycleConfiguration', () => readRules(context, bucket.id))
    .then((rules) => checkRules(bucket, rules), catchAsFindings);
  // `checkResources` has already reported a bucket that it can't find.
  const reported = ['bucket-missing', 'bucket-elsewhere'];
  return { findings: findings.filter(({ code }) => !reported.includes(code)), checked: [] };
}

async function readRules({ s3 }: DoctorContext, Bucket: string): Promise<LifecycleRule[]> {
  try {
    return (await s3.send(new GetBucketLifecycleConfigurationCommand({ Bucket }))).Rules ?? [];
  } catch (error) {
    if (getErrorName(error) === 'NoSuchLifecycleConfiguration') return [];
    throw error;
  }
}

function checkRules(bucket: Resource, rules: readonly LifecycleRule[]): Finding[] {
  const harmful = rules.filter((rule) => listLostPrefixes(rule).length > 0);
  // The command replaces all rules, so it repeats the harmless ones.
  const Rules = rules.map((rule) =>
    harmful.includes(rule) ? { ...rule, Status: 'Disabled' } : rule,
  );
  const command = formatAwsCommand('s3api put-bucket-lifecycle-configuration', {
    bucket: bucket.id,
    'lifecycle-configuration': { Rules },
  });
  return harmful.map((rule) => {
    const problem = `has the lifecycle rule "${rule.ID}", which deletes or archives objects under ${listLostPrefixes(rule).join(', ')} that may still be needed. Limit it to a prefix of your own, or disable it: ${command}`;
    return toFinding('error', resourceFailure(bucket, 'bucket-objects-expire', problem));
  });
}

function listLostPrefixes({
  Status,
  Prefix,
  Filter = {},
  Expiration = {},
  Transitions = [],
}: LifecycleRule) {
  return findLostPrefixes({
    status: Status,
    prefix: Filter.And?.Prefix ?? Filter.Prefix ?? Prefix,
    needsTags: (Filter.Tag ?? Filter.And?.Tags?.[0]) !== undefined,
    expires: Boolean(Expiration.Days ?? Expiration.Date),
    storageClasses: Transitions.map(({ StorageClass }) => StorageClass),
  });
}
