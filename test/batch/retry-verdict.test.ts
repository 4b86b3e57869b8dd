import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { resolveRetryPolicy } from '../../lib/batch/retries/retry-policy.ts';
import { type FailedRun, judgeError, judgeTimeout } from '../../lib/batch/retries/retry-verdict.ts';
import { backendOutage } from '../../lib/core/failures/backend-errors.ts';
import { createMessageContext } from '../../lib/core/invocation/handler-context.ts';
import { zero } from '../../lib/core/time.ts';
import { Failure, hours, permanent, transient, unavailable } from '../../lib/index.ts';
import { createContext, createTestBackend } from '../support/backend.ts';

interface Situation {
  readonly error?: unknown;
  readonly isShutDown?: true;
  readonly isTimeUp?: true;
  readonly hasProgressed?: true;
  readonly isLateStart?: true;
  readonly wereRequestsSlow?: true;
}

const down = unavailable('bank-down', 'the bank is down');
const timeUp = { isTimeUp: true, error: down } as const;

/** Where it can, each situation also meets the next rows, so that a wrong order shows. */
const situations: Readonly<Record<string, Situation>> = {
  'its container is shutting down, or has lost the message or job': {
    isShutDown: true,
    error: permanent('a', 'a'),
  },
  'it threw a permanent error': { ...timeUp, isLateStart: true, error: permanent('a', 'a') },
  "AWS was unavailable for one of lanekeeper's own requests": {
    ...timeUp,
    error: backendOutage('outage', 'S3 is down'),
  },
  'lanekeeper stopped it, as when no time is left for `handleBatch`': {
    isTimeUp: true,
    error: new Failure('deadline', 'no time was left', { action: 'retry-uncounted' }),
  },
  'it timed out, but saved a step, started child jobs or slept': { ...timeUp, hasProgressed: true },
  'it timed out, but other messages had used part of its time': {
    ...timeUp,
    isLateStart: true,
    wereRequestsSlow: true,
  },
  "it timed out, but lanekeeper's own requests to AWS were slow": {
    isTimeUp: true,
    wereRequestsSlow: true,
  },
  'it timed out in any other case': timeUp,
  'a service that it calls is down, for less than `maxUnavailable`': { error: down },
  'it threw any other error': { hasProgressed: true, isLateStart: true, wereRequestsSlow: true },
};

function judge(of: FailedRun['of'], situation: Situation, unavailableFor = hours(23)) {
  const run = { ...createRun(of, situation), unavailableFor };
  return judgeError(run, situation.error ?? new Error('a bug')).kind;
}

function createRun(of: FailedRun['of'], situation: Situation): FailedRun {
  const backend = createTestBackend();
  const context = createMessageContext({
    lambdaContext: createContext(backend),
    clock: backend.clock,
    abortAt: undefined,
    invocationScope: { isOpen: () => true },
    trace: undefined,
    isLateStart: situation.isLateStart ?? false,
    sharesInvocation: () => false,
    abandon() {},
    minRetryDelay: () => zero,
  });
  if (situation.isTimeUp) context.abort(transient('deadline', 'the time is up'));
  if (situation.wereRequestsSlow) context.ownRequests.markTimeUsedUp();
  return {
    of,
    context,
    retry: resolveRetryPolicy(),
    interruptReason: situation.isShutDown && transient('shutdown', 'the worker shuts down'),
    hasProgressed: of === 'job' && situation.hasProgressed === true,
    unavailableFor: hours(0),
    explainTimeout: () => transient('timed-out', 'it took too long'),
  };
}

describe('the table of what costs an attempt', () => {
  const [, table = ''] = readFileSync('lib/batch/retries/retry-verdict.ts', 'utf8').split('\n *\n');
  const rows = table
    .split('\n')
    .slice(2)
    .map((line) => line.split('|').map((cell) => cell.trim()))
    .map(([, reason = '', message, job]) => ({ reason, message, job }));

  it('has a row for each situation of this test', () => {
    expect(rows.map(({ reason }) => reason)).toEqual(Object.keys(situations));
  });

  it.each(rows)('is right about a run that has ended because $reason', ({ reason, ...cells }) => {
    const situation = situations[reason] ?? {};
    // The situations with "n/a" also meet the row "it timed out in any other case".
    const expected = [cells.message, cells.job].map((cell) => cell?.replace('n/a', 'failure'));

    expect([judge('message', situation), judge('job', situation)]).toEqual(expected);
  });

  it('costs nothing if the code ignores a shutdown until its time is up', () => {
    expect(judgeTimeout(createRun('message', { isShutDown: true })).kind).toBe('interruption');
  });

  it.each([
    ['deadline', 'retry-uncounted', 'interruption'],
    ['deadline', 'retry', 'failure'],
    ['busy', 'retry-uncounted', 'failure'],
  ] as const)('takes only a step that we put off for a timeout: %s, %s', (code, action, kind) => {
    const error = new Failure(code, 'it did not run', { action });

    expect(judge('job', { error, hasProgressed: true })).toBe(kind);
  });

  it('counts an outage as a failure once maxUnavailable is over', () => {
    expect(judge('job', { error: down }, hours(24))).toBe('failure');
  });
});
