import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { addMiddleware } from '../../../functions/middleware.ts';

describe("the sample's middleware", () => {
  // With no time left, middy's timer fires before the handler's.
  const context = { getRemainingTimeInMillis: () => 0 } as Context;
  const respondLate = () => sleep(50, 'the response');

  it("doesn't end an invocation before lanekeeper has responded", async () => {
    await expect(addMiddleware(respondLate)({}, context)).resolves.toBe('the response');
  });

  it("keeps middy's timeout for a handler that asks for it", async () => {
    const handler = addMiddleware(respondLate, { timeoutEarlyInMillis: 5 });

    await expect(handler({}, context)).rejects.toMatchObject({ name: 'TimeoutError' });
  });
});
