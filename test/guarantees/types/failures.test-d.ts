import { type Failure, isFailure } from 'lanekeeper';
import { describe, expectTypeOf, it } from 'vitest';

declare const error: unknown;
declare const result: Failure | number;
declare const code: string;
declare const optionalCode: string | undefined;

describe('isFailure', () => {
  it('tells failures from other values without a code', () => {
    if (isFailure(result)) expectTypeOf(result).toEqualTypeOf<Failure>();
    else expectTypeOf(result).toEqualTypeOf<number>();
  });

  it('leaves the failures with other codes to the other branch', () => {
    if (isFailure(result, 'too-large')) expectTypeOf(result.code).toEqualTypeOf<'too-large'>();
    else if (isFailure(result, 'too-late')) expectTypeOf(result.code).toEqualTypeOf<'too-late'>();
    else expectTypeOf(result).toEqualTypeOf<Failure | number>();
  });

  it('does the same for a code that is known only at run time', () => {
    if (isFailure(result, code)) expectTypeOf(result).toExtend<Failure>();
    else expectTypeOf(result).toEqualTypeOf<Failure | number>();
  });

  it('takes a code that may be missing, as in a wrapper', () => {
    if (!isFailure(result, optionalCode)) expectTypeOf(result).toEqualTypeOf<Failure | number>();
  });

  it('narrows a caught error', () => {
    if (isFailure(error, 'too-large')) expectTypeOf(error).toExtend<Failure>();
    if (isFailure(error, code)) expectTypeOf(error.code === 'too-large').toBeBoolean();
  });
});
