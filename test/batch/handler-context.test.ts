import { describe, expect, it } from 'vitest';
import {
  createMessageContext,
  LambdaInvocationScope,
  withTimeout,
} from '../../lib/core/invocation/handler-context.ts';
import type { Clock } from '../../lib/core/ports/clock.ts';
import { type Instant, seconds, zero } from '../../lib/core/time.ts';
import { contextWithTimeLeft } from '../support/sqs-events.ts';

function createSettableClock(): Clock & { time: number } {
  const clock = {
    time: 1_000,
    now: () => clock.time as Instant,
    alarm: () => () => {},
    sleep: async () => {},
  };
  return clock;
}

describe('when the system clock is set back', () => {
  it('an invocation that has ended stays closed', () => {
    const clock = createSettableClock();
    const scope = new LambdaInvocationScope(contextWithTimeLeft(500), clock);
    clock.time = 1_500;
    expect(scope.isOpen()).toBe(false);

    clock.time = 1_100;

    expect(scope.isOpen()).toBe(false);
  });

  it('a context that has timed out stays closed', () => {
    const clock = createSettableClock();
    const lambdaContext = contextWithTimeLeft(60_000);
    const invocationScope = new LambdaInvocationScope(lambdaContext, clock);
    const parent = createMessageContext({
      sharesInvocation: () => false,
      abandon() {},
      minRetryDelay: () => zero,
      lambdaContext,
      invocationScope,
      clock,
      abortAt: undefined,
      trace: undefined,
      isLateStart: false,
    });
    const { context } = withTimeout(parent, clock, seconds(5));
    clock.time = 10_000;
    expect(context.isOpen()).toBe(false);

    clock.time = 1_100;

    expect(context.isOpen()).toBe(false);
    expect(parent.isOpen()).toBe(true);
  });
});
