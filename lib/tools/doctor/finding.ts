import type { Target } from '../../aws/targets/targets.ts';
import { type Failure, fatal, isFailure } from '../../core/failures/failure.ts';

export interface DoctorReport {
  readonly findings: readonly Finding[];
  /** Describes each thing that was checked, in one line. */
  readonly checked: readonly string[];
}

export interface Finding {
  /** An error keeps something from working. A warning may be intended, or may go away by itself. */
  readonly level: 'error' | 'warning';
  readonly code: string;
  /** Says what is wrong and how to fix it. */
  readonly message: string;
}

export interface Resource {
  readonly kind:
    | Target['kind']
    | 'table'
    | 'bucket'
    | 'mapping'
    | 'function'
    | 'stack'
    | 'alarm'
    | 'rule'
    | 'quota';
  /** Its name, URL, ARN or UUID on AWS. */
  readonly id: string;
  /** The names under which the settings list it, such as `jobs`. */
  readonly names: readonly string[];
}

/** Creates a Failure whose message starts with the resource. `problem` continues it, as in "has no stream". */
export function resourceFailure(resource: Resource, code: string, problem: string): Failure {
  const { kind, id, names } = resource;
  const alias = names.length === 0 ? '' : ` (configured as "${names.join('", "')}")`;
  const facts = { resource: kind, id, names: names.join(', ') };
  return fatal(code, `the ${kind} "${id}"${alias} ${problem}`, { facts });
}

/** Formats a call of the AWS CLI for a POSIX shell. Objects become JSON. */
export function formatAwsCommand(
  operation: string,
  flags: Readonly<Record<string, string | object>>,
): string {
  const quote = (text: string) =>
    /^[\w:/.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
  const args = Object.entries(flags).map(
    ([name, value]) =>
      `--${name} ${quote(typeof value === 'string' ? value : JSON.stringify(value))}`,
  );
  return `aws ${operation} ${args.join(' ')}`;
}

export function toFinding(level: Finding['level'], { code, message }: Failure): Finding {
  return { level, code, message };
}

/** Turns a Failure that a check has thrown into the check's result. Rethrows any other error. */
export function catchAsFailures(error: unknown): readonly Failure[] {
  if (isFailure(error)) return [error];
  throw error;
}

export function catchAsFindings(error: unknown): readonly Finding[] {
  return catchAsFailures(error).map((failure) => toFinding('error', failure));
}

/** Leaves out a missing table, because `checkResources` has already reported it. */
export function reportTableError(error: unknown): DoctorReport {
  const findings = catchAsFindings(error).filter(({ code }) => code !== 'table-missing');
  return { findings, checked: [] };
}

export function catchAsWarnings(error: unknown): readonly Finding[] {
  return catchAsFailures(error).map((failure) => toFinding('warning', failure));
}

/** Formats one line per finding and a summary. */
export function formatReportAsJsonLines({ findings, checked }: DoctorReport): readonly string[] {
  const kinds = { error: 'doctor-finding', warning: 'doctor-warning' };
  const errors = countFindings('error', findings);
  const warnings = countFindings('warning', findings);
  return [
    ...findings.map((finding) => JSON.stringify({ kind: kinds[finding.level], ...finding })),
    JSON.stringify({ kind: 'doctor-ran', errors, warnings, checked }),
  ];
}

export function countFindings(level: Finding['level'], findings: readonly Finding[]): number {
  return findings.filter((finding) => finding.level === level).length;
}
