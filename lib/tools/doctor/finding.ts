import type { Target } from '../../aws/targets/targets.ts';
import { type Failure, fatal, isFailure } from '../../core/failures/failure.ts';
import { quoteForShell } from '../operations/format.ts';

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
  /** Calls of the AWS CLI, without `aws`. They can hold the user's JSON, so they stay out of the text that we edit. */
  readonly repair?: readonly string[];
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

/** `problem` continues a sentence that starts with the resource, as in "has no stream". */
export function createFinding(
  { kind, id, names }: Resource,
  code: string,
  problem: string,
  level: Finding['level'] = 'error',
): Finding {
  const alias = names.length === 0 ? '' : ` (configured as "${names.join('", "')}")`;
  const noun = kind === 'mapping' ? 'event source mapping' : kind;
  return { level, code, message: `the ${noun} "${id}"${alias} ${problem}` };
}

/** Says why a resource could not be checked. */
export function resourceFailure(resource: Resource, code: string, problem: string): Failure {
  return fatal(code, createFinding(resource, code, problem).message);
}

/** Waits for all checks. A Failure that one of them throws becomes a finding of this level. */
export async function collectFindings(
  checks: readonly Promise<readonly Finding[]>[],
  level: Finding['level'] = 'error',
): Promise<readonly Finding[]> {
  const results = checks.map((check) => check.catch((error) => [toFinding(error, level)]));
  return (await Promise.all(results)).flat();
}

/** Throws an error again that is no Failure, because that is a bug. */
export function toFinding(error: unknown, level: Finding['level']): Finding {
  if (isFailure(error)) return { level, code: error.code, message: error.message };
  throw error;
}

/** Formats a call of a repair for a POSIX shell. Objects become JSON. */
export function formatAwsCall(
  operation: string,
  flags: Readonly<Record<string, string | object>>,
): string {
  const args = Object.entries(flags).map(
    ([name, value]) =>
      `--${name} ${quoteForShell(typeof value === 'string' ? value : JSON.stringify(value))}`,
  );
  return `${operation} ${args.join(' ')}`;
}

/** Joins the calls of a repair, and points them at what was checked. `aws` knows neither our options nor `.env`. */
export function formatRepair(calls: readonly string[], region: string, endpoint?: string): string {
  const flags = ['--region', region, ...(endpoint ? ['--endpoint-url', endpoint] : [])];
  const aws = ['aws', ...flags.map(quoteForShell)].join(' ');
  const sqsOnAws = /(?<=^sqs \S+ --queue-url )https:\/\/sqs\.[\w-]+\.amazonaws\.[\w.]+/;
  const aim = (call: string) =>
    endpoint ? call.replace(sqsOnAws, quoteForShell(new URL(endpoint).origin)) : call;
  return calls.map((call) => `${aws} ${aim(call)}`).join(' && ');
}
