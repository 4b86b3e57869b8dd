import { readFile } from 'node:fs/promises';
import type { Context } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import type { Backend } from '../../lib/core/ports/backend.ts';
import { addDuration, hours, milliseconds, minutes, seconds } from '../../lib/core/time.ts';
import { LambdaFunction } from '../../lib/local/compute/lambda-function.ts';
import { FaultInjector } from '../../lib/local/faults/faults.ts';
import { TimeDriver } from '../../lib/local/time/time-driver.ts';
import { createTestBackend } from '../support/backend.ts';
import { createFunction, responseOrError } from './functions.ts';

const row = { pk: 'any', sk: 'row' };

describe('a local Lambda function', () => {
  it('runs as many invocations at once as it has workers, each in its own sandbox', async () => {
    let coldStarts = 0;
    const { lambda, driver } = createFunction(
      (backend) => {
        coldStarts += 1;
        const number = coldStarts;
        return async () => {
          await backend.clock.sleep(seconds(1));
          return `sandbox ${number}`;
        };
      },
      { workers: 2 },
    );

    const both = [lambda.invoke('a'), lambda.invoke('b')];
    expect(lambda.freeWorkers()).toBe(0);
    const third = responseOrError(lambda.invoke('c'));
    await driver.advance(seconds(2));

    expect(await Promise.all(both)).toEqual(['sandbox 1', 'sandbox 2']);
    expect(await third).toContain('throttled');
    expect(lambda.freeWorkers()).toBe(2);
  });

  it('reuses a sandbox and its memory for the next invocation', async () => {
    const { lambda } = createFunction(() => {
      let calls = 0;
      return async () => {
        calls += 1;
        return `call ${calls}`;
      };
    });

    expect([await lambda.invoke('a'), await lambda.invoke('b')]).toEqual(['call 1', 'call 2']);
  });

  it.each<[string, () => Promise<string>, string]>([
    ['rejects', () => Promise.reject(new Error('broken')), 'broken'],
    [
      'throws before its first await',
      () => {
        throw new Error('broken at once');
      },
      'broken at once',
    ],
    ['rejects with a string', () => Promise.reject('a text'), 'a text'],
  ])('rejects and keeps the sandbox when the handler %s', async (_, handler, message) => {
    let coldStarts = 0;
    const { lambda, driver, clock } = createFunction(() => {
      coldStarts += 1;
      return handler;
    });

    expect(await responseOrError(lambda.invoke('a'))).toBe(message);
    expect(clock.next()).toBeUndefined();
    await driver.advance(hours(1));

    expect(await responseOrError(lambda.invoke('b'))).toBe(message);
    expect(coldStarts).toBe(1);
  });

  it('passes the remaining time, the function name and a new request id in the context', async () => {
    const log: (Context | number)[] = [];
    const { lambda, driver } = createFunction((backend) => async (_, context) => {
      log.push(context, context.getRemainingTimeInMillis());
      await backend.clock.sleep(seconds(10));
      log.push(context.getRemainingTimeInMillis());
      return '';
    });

    await Promise.all([lambda.invoke('a'), driver.advance(seconds(20))]);
    await Promise.all([lambda.invoke('b'), driver.advance(seconds(20))]);

    const [first, before, after, second] = log as [Context, number, number, Context];
    expect([before, after]).toEqual([60_000, 50_000]);
    expect(first.functionName).toBe('work');
    expect(first.awsRequestId).not.toBe(second.awsRequestId);
  });

  it('stops an invocation at its timeout', async () => {
    const log: string[] = [];
    const { lambda, driver, clock } = createFunction((backend) => async (event) => {
      if (event === 'short') return 'fresh';
      await backend.clock.sleep(seconds(61));
      log.push('too late');
      return 'late';
    });
    const result = responseOrError(lambda.invoke('long'));

    await driver.advance(milliseconds(59_999));
    expect(lambda.freeWorkers()).toBe(0);
    await driver.advance(milliseconds(1));

    expect(await result).toBe('work timed out');
    expect(lambda.freeWorkers()).toBe(1);
    expect(await lambda.invoke('short')).toBe('fresh');
    await driver.advance(hours(1));
    expect(log).toEqual([]);
    expect(clock.next()).toBeUndefined();
  });

  it('replaces a crashed sandbox with a new one', async () => {
    let coldStarts = 0;
    const { lambda, faults, driver, backend } = createFunction(({ store }) => {
      coldStarts += 1;
      return async () => {
        await store.commit([put('one')]);
        await store.commit([put('two')]);
        return 'done';
      };
    });
    faults.crash({ at: 'commit', when: 'after' });

    const result = responseOrError(lambda.invoke('a'));
    await driver.advance(hours(1));

    expect(await result).toBe('work crashed');
    expect(backend.store.peek('own', { pk: 'one', sk: 'row' })).toBeDefined();
    expect(backend.store.peek('own', { pk: 'two', sk: 'row' })).toBeUndefined();
    expect(await lambda.invoke('b')).toBe('done');
    expect(coldStarts).toBe(2);
    expect(faults.triggered).toMatchObject([{ kind: 'crash', target: 'work 1' }]);
  });

  it('keeps a frozen sandbox as a zombie after replacing it', async () => {
    const log: string[] = [];
    const { lambda, faults, driver } = createFunction((backend) => async (event) => {
      await backend.store.read('own', row);
      log.push(event);
      return event;
    });
    const frozen = faults.freeze({ step: 1, functionName: 'work', worker: 1 });
    const result = responseOrError(lambda.invoke('old'));
    await driver.advance(minutes(1));
    expect(await result).toBe('work timed out');

    expect(await lambda.invoke('new')).toBe('new');
    frozen.thaw();
    await driver.waitForHandlers();

    expect(log).toEqual(['new', 'old']);
    expect(lambda.freeWorkers()).toBe(1);
  });

  it('completes the invocation if the sandbox is thawed before the timeout', async () => {
    const { lambda, faults, driver } = createFunction((backend) => async (event) => {
      await backend.store.read('own', row);
      return event;
    });
    const frozen = faults.freeze({ step: 1, functionName: 'work', worker: 1 });
    const result = responseOrError(lambda.invoke('a'));
    await driver.advance(seconds(30));
    expect(lambda.isBusy()).toBe(false);

    frozen.thaw();

    expect(await result).toBe('a');
    expect(lambda.freeWorkers()).toBe(1);
  });

  it('does not fire a delayed alarm that the zombie has cancelled', async () => {
    const log: string[] = [];
    const { lambda, faults, driver, clock } = createFunction((backend) => async () => {
      const cancel = backend.clock.alarm(clock.now(), () => log.push('alarm'));
      await backend.store.read('own', row);
      cancel();
      log.push('call');
      return '';
    });
    const frozen = faults.freeze({ step: 1, functionName: 'work', worker: 1 });
    lambda.invoke('a').catch(() => {});
    await driver.advance(minutes(5));

    frozen.thaw();
    await driver.advance(minutes(1));

    expect(log).toEqual(['call']);
  });

  it('stops all invocations and cancels their alarms when it is closed', async () => {
    const log: string[] = [];
    const { lambda, faults, driver, clock } = createFunction(
      (backend) => async (event) => {
        backend.clock.alarm(addDuration(clock.now(), hours(1)), () => log.push('alarm'));
        if (event === 'freezes') await backend.store.read('own', row);
        await backend.clock.sleep(hours(2), new AbortController().signal);
        return event;
      },
      { workers: 3, timeout: hours(3) },
    );
    faults.freeze({ step: 1, functionName: 'work', worker: 3 });
    const results = ['sleeps', 'sleeps', 'freezes'].map((event) =>
      responseOrError(lambda.invoke(event)),
    );
    await driver.waitForHandlers();

    lambda.close();

    expect(await Promise.all(results)).toEqual(['work crashed', 'work crashed', 'work crashed']);
    expect(clock.next()).toBeUndefined();
    await driver.advance(hours(9));
    expect(log).toEqual([]);
  });

  it('suspends work left over from an invocation until the next one in the same sandbox', async () => {
    const log: string[] = [];
    const { lambda, driver } = createFunction((backend) => async (event) => {
      if (event === 'leaves') {
        backend.clock.alarm(backend.clock.now(), () => log.push('alarm'));
        void backend.clock.sleep(seconds(1)).then(() => log.push('promise'));
      } else {
        await backend.clock.sleep(seconds(1));
        log.push('next');
      }
      return '';
    });
    await lambda.invoke('leaves');
    await driver.advance(hours(1));
    expect(log).toEqual([]);

    await Promise.all([lambda.invoke('next'), driver.advance(minutes(1))]);

    expect([...log].sort()).toEqual(['alarm', 'next', 'promise']);
    expect(log.at(-1)).toBe('next');
  });

  it('applies the clock skew of each worker', async () => {
    const { lambda, driver, clock } = createFunction(
      (backend) => async () => {
        const now = backend.clock.now();
        const fired = await new Promise<number>((resolve) => {
          backend.clock.alarm(now, () => resolve(backend.clock.now()));
        });
        return `${now - clock.now()} ${fired - now}`;
      },
      { workers: 2, clockSkews: [1_500, -1_500] },
    );

    const both = [lambda.invoke('a'), lambda.invoke('b')];
    await driver.advance(seconds(10));

    expect(await Promise.all(both)).toEqual(['1500 0', '-1500 0']);
  });

  it('is busy while it works, not while it sleeps on the clock', async () => {
    let release = (): void => {};
    const working = new Promise<void>((resolve) => {
      release = resolve;
    });
    const { lambda, driver } = createFunction((backend) => async () => {
      await working;
      await backend.clock.sleep(seconds(1));
      return '';
    });
    expect(lambda.isBusy()).toBe(false);

    const result = lambda.invoke('a');
    expect(lambda.isBusy()).toBe(true);
    release();
    await driver.waitForHandlers();
    expect(lambda.isBusy()).toBe(false);
    await driver.advance(seconds(1));

    expect(await result).toBe('');
    expect(lambda.isBusy()).toBe(false);
  });
});

const put = (pk: string) =>
  ({ table: 'own', key: { pk, sk: 'row' }, when: [], kind: 'put', fields: {} }) as const;

/** Creates a worker that freezes at its first call and times out. After the thaw, it runs `work`. */
async function createZombie(work: (backend: Backend) => Promise<void>) {
  const backend = createTestBackend();
  const activity = { count: 0 };
  const faults = new FaultInjector(backend.clock);
  const lambda = new LambdaFunction<undefined, void>({
    name: 'export',
    backend,
    workers: 1,
    timeout: minutes(1),
    faults,
    activity,
    createHandler: (sandboxBackend) => async () => {
      await sandboxBackend.store.read('jobs', { pk: 'any', sk: 'row' });
      await work(sandboxBackend);
    },
  });
  const driver = new TimeDriver(backend.clock, activity, () => lambda.isBusy());
  const { thaw } = faults.freeze({ step: 1, functionName: 'export', worker: 1 });
  const result = lambda.invoke(undefined).catch((error: unknown) => error);
  await driver.advance(minutes(2));
  return { lambda, driver, thaw, result: await result, clock: backend.clock };
}

describe('a zombie', () => {
  it('stops the clock while it reads from the disk', async () => {
    const times: number[] = [];
    const { lambda, driver, thaw, clock } = await createZombie(async (backend) => {
      for (let i = 0; i < 20; i++) await readFile('package-lock.json');
      times.push(backend.clock.now());
    });
    const thawTime = clock.now();

    thaw();
    await driver.advance(hours(1));

    expect(times).toEqual([thawTime]);
    expect(lambda.isBusy()).toBe(false);
  });

  it('lets the clock advance while it sleeps', async () => {
    const times: number[] = [];
    const { driver, thaw, clock } = await createZombie(async (backend) => {
      await backend.clock.sleep(seconds(90));
      times.push(backend.clock.now());
    });
    const thawTime = clock.now();

    thaw();
    await driver.advance(hours(1));

    expect(times).toEqual([thawTime + seconds(90)]);
  });
});
