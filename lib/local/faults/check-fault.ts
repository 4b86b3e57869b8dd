import { fatal } from '../../core/failures/failure.ts';
import { toFields } from '../../core/values/fields.ts';
import { faultPoints } from './fault-points.ts';
import type { FaultTarget, KnownNames } from './faults.ts';

export function checkFaultTarget(target: FaultTarget, names: KnownNames | undefined): void {
  if (names !== undefined && target.functionName !== undefined)
    checkKnownName('function', target.functionName, names.functions);
  for (const field of ['worker', 'nth', 'step']) {
    const value = toFields(target)[field] ?? 1;
    if (!Number.isInteger(value) || Number(value) < 1)
      throw fatal(
        'fault-invalid',
        `the setting "${field}" of an injected fault must be an integer of at least 1, got ${value}`,
      );
  }
}

export function checkFaultPoint({ at, when }: Extract<FaultTarget, { at: unknown }>): void {
  if (!faultPoints.includes(at))
    throw fatal(
      'fault-invalid',
      `the setting "at" of an injected fault is ${JSON.stringify(at)}, which is unknown. Use one of: ${faultPoints.join(', ')}`,
    );
  if (when !== 'before' && when !== 'after')
    throw fatal(
      'fault-invalid',
      `the setting "when" of an injected fault must be "before" or "after", got ${JSON.stringify(when)}`,
    );
}

/** A fault with a misspelled name would never trigger, and its test would pass without it. */
export function checkKnownName(parameter: string, name: string, names: readonly string[]): void {
  if (names.includes(name)) return;
  throw fatal(
    'fault-invalid',
    `an injected fault needs a known ${parameter}, got "${name}". Use one of: ${names.join(', ')}`,
  );
}
