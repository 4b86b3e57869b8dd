import { describe, expect, it } from 'vitest';
import type { GroupId } from '../../lib/core/ids.ts';
import type { Backend } from '../../lib/core/ports/backend.ts';
import type { StoreWrite } from '../../lib/core/ports/store.ts';
import { tables } from '../../lib/core/stored/names.ts';
import type { Duration, Instant } from '../../lib/core/time.ts';
import { minutes, seconds, zero } from '../../lib/core/time.ts';
import { createSandboxBackend } from '../../lib/local/compute/sandbox.ts';
import { FaultGate } from '../../lib/local/faults/fault-gate.ts';
import {
  type FaultPoint,
  findCommitPoints,
  findUploadPoints,
} from '../../lib/local/faults/fault-points.ts';
import { FaultInjector, type FaultTarget, type Service } from '../../lib/local/faults/faults.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { createTestBackend } from '../support/backend.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceSync } from './queues.ts';

const key = { pk: 'job#a', sk: 'job' };
const inJobs = { table: tables.jobs, key, when: [] } as const;
const setStatus = (status: string): StoreWrite => ({ ...inJobs, kind: 'update', set: { status } });
const putRow: StoreWrite = {
  table: tables.messages,
  key: { pk: 'a', sk: 'row' },
  when: [],
  kind: 'put',
  fields: {},
};
const message = { id: 'a', groupId: 'A' as GroupId, body: 'A1' };

/** Creates a backend and a fault injector that all sandboxes share. */
function setUp() {
  const backend = createTestBackend();
  const faults = new FaultInjector(backend.clock);
  const activity = { count: 0 };
  const createSandbox = (functionName = 'work', worker = 1) => {
    const gate = new FaultGate(functionName, worker, faults, activity);
    const sandboxBackend = createSandboxBackend(backend, {
      gate,
      faults,
      clockSkew: 0,
      clock: backend.clock,
    });
    return { gate, sandboxBackend };
  };
  return { backend, faults, createSandbox, clock: backend.clock };
}

/** Whether a call settles without the clock advancing. */
async function settles(call: Promise<unknown>): Promise<boolean> {
  let hasSettled = false;
  const settle = (): void => {
    hasSettled = true;
  };
  call.then(settle, settle);
  await new Promise((resolve) => setImmediate(resolve));
  return hasSettled;
}

async function* bytes(): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode('one');
}

const upload = ({ bucket }: Backend, name = 'results/a') =>
  bucket.create(name, bytes(), { contentType: 'text/plain', uploadId: 'first' });

describe('the fault points of a call', () => {
  it.each<[string, StoreWrite, readonly FaultPoint[]]>([
    ['a claim', setStatus('running'), ['claim', 'commit']],
    ['the end of a wait', setStatus('queued'), ['wake', 'commit']],
    ['a step', { ...inJobs, kind: 'update', set: { 'step#a': {} } }, ['save', 'commit']],
    ['an outcome', { ...inJobs, kind: 'update', set: { 'wait#a': {} } }, ['save', 'commit']],
    ['a wait', setStatus('waiting'), ['wait', 'commit']],
    ['a success', setStatus('succeeded'), ['complete', 'commit']],
    ['a failure', setStatus('failed'), ['complete', 'commit']],
    ['a cancellation', setStatus('cancelled'), ['complete', 'commit']],
    ['a progress note', { ...inJobs, kind: 'update', set: { progress: 1 } }, ['commit']],
    [
      'a submission',
      { ...inJobs, kind: 'put', fields: { status: 'queued' } },
      ['submit', 'commit'],
    ],
    ['another table', putRow, ['commit']],
    [
      'the write that marks the job as reconciled',
      { ...inJobs, kind: 'update', remove: ['needsRelay'] },
      ['mark-reconciled', 'commit'],
    ],
  ])('depend on the first write to a job: %s', (_, write, points) => {
    expect(findCommitPoints([write, putRow])).toEqual(points);
  });

  it('include "assign" if a waiting job takes a slot', () => {
    const takeSlot: StoreWrite = {
      ...putRow,
      table: tables.jobs,
      key: { pk: 'group#a', sk: 'slot#0' },
    };

    expect(findCommitPoints([takeSlot, setStatus('queued')])).toEqual(['assign', 'commit']);
  });

  it('are only "commit" for a commit without writes', () => {
    expect(findCommitPoints([])).toEqual(['commit']);
  });

  it('include "write" only for uploads of results', () => {
    expect(findUploadPoints('results/a/b')).toEqual(['write']);
    expect(findUploadPoints('inputs/a/b')).toEqual([]);
  });
});

describe('a crash', () => {
  it('before a call prevents its effect', async () => {
    const { backend, faults, createSandbox } = setUp();
    const { sandboxBackend, gate } = createSandbox();
    faults.crash({ at: 'commit', when: 'before' });

    expect(await settles(sandboxBackend.store.commit([putRow]))).toBe(false);

    expect(gate.state).toBe('dead');
    expect(backend.store.peek(tables.messages, putRow.key)).toBeUndefined();
  });

  it('after a call keeps its effect, but the call never returns', async () => {
    const { backend, faults, createSandbox } = setUp();
    const { sandboxBackend, gate } = createSandbox();
    faults.crash({ at: 'commit', when: 'after' });

    expect(await settles(sandboxBackend.store.commit([putRow]))).toBe(false);

    expect(gate.state).toBe('dead');
    expect(backend.store.peek(tables.messages, putRow.key)).toBeDefined();
  });

  it('stops all later calls of its sandbox, and affects no other sandbox', async () => {
    const { backend, faults, createSandbox } = setUp();
    const { sandboxBackend } = createSandbox();
    faults.crash({ at: 'claim', when: 'before' });
    await settles(sandboxBackend.store.commit([setStatus('running')]));

    expect(await settles(sandboxBackend.store.commit([putRow]))).toBe(false);
    expect(await settles(sandboxBackend.sender.send('events', [message]))).toBe(false);
    expect(await settles(sandboxBackend.clock.sleep(zero))).toBe(false);
    expect(await settles(createSandbox().sandboxBackend.store.commit([setStatus('running')]))).toBe(
      true,
    );

    expect(backend.sent).toEqual([]);
    expect(faults.triggered).toHaveLength(1);
  });
});

describe('a fault target', () => {
  /** Commits once in each sandbox, and returns the names of those that crashed. */
  const findCrashedWorkers = async (
    target: FaultTarget,
    ...sandboxes: readonly (readonly [string, number])[]
  ) => {
    const { faults, createSandbox } = setUp();
    faults.crash(target);
    const found: string[] = [];
    for (const [functionName, worker] of sandboxes)
      if (
        !(await settles(createSandbox(functionName, worker).sandboxBackend.store.commit([putRow])))
      )
        found.push(`${functionName} ${worker}`);
    expect(faults.triggered.map((fault) => fault.target)).toEqual(found);
    return found;
  };
  const beforeCommit = { at: 'commit', when: 'before' } as const;

  it.each<[string, FaultTarget, readonly string[]]>([
    ['any worker, once', beforeCommit, ['a 1']],
    ['any worker, twice with times: 2', { ...beforeCommit, times: 2 }, ['a 1', 'a 2']],
    ['no worker with times: 0', { ...beforeCommit, times: 0 }, []],
    ['one worker number in any function', { ...beforeCommit, worker: 2 }, ['a 2']],
    ['no worker at another point', { ...beforeCommit, at: 'claim' }, []],
    ['a step of one function’s worker', { step: 2, functionName: 'b', worker: 1 }, ['b 1']],
    ['no worker if the step is never reached', { step: 3, functionName: 'b', worker: 1 }, []],
    ['no worker if the function does not exist', { step: 1, functionName: 'c', worker: 1 }, []],
  ])('selects %s', async (_, target, expected) => {
    expect(await findCrashedWorkers(target, ['a', 1], ['a', 2], ['b', 1], ['b', 2])).toEqual(
      expected,
    );
  });

  it('can be the step before or after any call to the backend', async () => {
    const { createSandbox } = setUp();
    const { sandboxBackend, gate } = createSandbox();
    const steps = async (call: () => Promise<unknown>): Promise<number> => {
      const before = gate.steps;
      await call();
      return gate.steps - before;
    };

    expect(await steps(() => sandboxBackend.store.read(tables.messages, putRow.key))).toBe(2);
    expect(await steps(() => sandboxBackend.store.commit([putRow]))).toBe(2);
    expect(await steps(() => sandboxBackend.sender.send('events', [message]))).toBe(2);
    expect(await steps(() => sandboxBackend.visibility.changeVisibility('queue', []))).toBe(2);
    expect(await steps(() => sandboxBackend.bucket.head('a'))).toBe(2);
    expect(await steps(() => sandboxBackend.bucket.delete('a'))).toBe(2);
    expect(await steps(() => upload(sandboxBackend))).toBe(4);
    expect(await steps(() => Array.fromAsync(sandboxBackend.bucket.list('results/')))).toBe(2);
  });
});

describe('a freeze', () => {
  it('stops its worker until the thaw, and records both', async () => {
    const { backend, faults, createSandbox, clock } = setUp();
    const { sandboxBackend, gate } = createSandbox();
    const frozen = faults.freeze({ at: 'commit', when: 'before' });
    const commit = sandboxBackend.store.commit([putRow]);
    expect(await settles(commit)).toBe(false);
    const since = clock.now();
    advanceSync(clock, minutes(20));

    frozen.thaw();

    expect(await commit).toMatchObject({ kind: 'committed' });
    expect(gate.state).toBe('open');
    expect(backend.store.peek(tables.messages, putRow.key)).toBeDefined();
    expect(faults.triggered).toEqual([
      { time: since, kind: 'freeze', target: 'work 1' },
      { time: (since + minutes(20)) as Instant, kind: 'thaw', target: 'work 1' },
    ]);
  });

  it('stops several workers with "times", and thaws them together', async () => {
    const { faults, createSandbox } = setUp();
    const frozen = faults.freeze({ at: 'commit', when: 'before', times: 2 });
    const commits = [1, 2, 3].map((worker) =>
      createSandbox('work', worker).sandboxBackend.store.commit([putRow]),
    );
    expect(await Promise.all(commits.map(settles))).toEqual([false, false, true]);

    frozen.thaw();

    expect(await Promise.all(commits.map(settles))).toEqual([true, true, true]);
  });

  it('never triggers if it is thawed in advance', async () => {
    const { faults, createSandbox } = setUp();

    faults.freeze({ at: 'commit', when: 'before' }).thaw();

    expect(await settles(createSandbox().sandboxBackend.store.commit([putRow]))).toBe(true);
    expect(faults.triggered).toEqual([]);
  });
});

describe('a lost response', () => {
  it('leaves a commit unconfirmed although it succeeded', async () => {
    const { backend, faults, createSandbox } = setUp();
    faults.loseResponse('complete');

    const result = await createSandbox().sandboxBackend.store.commit([setStatus('succeeded')]);

    expect(result).toEqual({ kind: 'unconfirmed' });
    expect(backend.store.peek(tables.jobs, key)).toMatchObject({ status: 'succeeded' });
    expect(faults.triggered).toMatchObject([{ kind: 'loseResponse', target: 'work 1' }]);
  });

  it('leaves an upload unconfirmed, with the size and checksum of the stored object', async () => {
    const { backend, faults, createSandbox } = setUp();
    faults.loseResponse('write');

    const created = await upload(createSandbox().sandboxBackend);

    const { size, checksum } = (await backend.bucket.head('results/a')) ?? {};
    expect(size).toBe(3);
    expect(created).toEqual({ kind: 'unconfirmed', sent: { size, checksum } });
  });

  it('leaves an upload to a taken key unconfirmed, without size and checksum', async () => {
    const { backend, faults, createSandbox } = setUp();
    await upload(backend);
    faults.loseResponse('write');

    const created = await createSandbox().sandboxBackend.bucket.create(
      'results/a',
      (async function* () {
        yield new Uint8Array(3);
      })(),
      { contentType: 'text/plain', uploadId: 'B' },
    );

    expect(created).toEqual({ kind: 'unconfirmed' });
  });

  it('reports an outage for every message although all were sent', async () => {
    const { backend, faults, createSandbox } = setUp();
    faults.loseResponse('publish');
    const messages = [message, { ...message, id: 'b', groupId: 'B' as GroupId }];

    const results = await createSandbox().sandboxBackend.sender.send('events', messages);

    expect(results.map(({ kind }) => kind)).toEqual(['outage', 'outage']);
    expect(backend.sent).toHaveLength(2);
  });

  it('triggers once, and only at its fault point', async () => {
    const { faults, createSandbox } = setUp();
    const { sandboxBackend } = createSandbox();
    faults.loseResponse('complete');

    const kinds: string[] = [];
    for (const status of ['running', 'succeeded', 'succeeded'])
      kinds.push((await sandboxBackend.store.commit([setStatus(status)])).kind);

    expect(kinds).toEqual(['committed', 'unconfirmed', 'committed']);
  });

  it('triggers once for each time that it was injected', async () => {
    const { faults, createSandbox } = setUp();
    const { sandboxBackend } = createSandbox();
    faults.loseResponse('commit');
    faults.loseResponse('commit');

    const kinds: string[] = [];
    for (let i = 0; i < 3; i++) kinds.push((await sandboxBackend.store.commit([putRow])).kind);

    expect(kinds).toEqual(['unconfirmed', 'unconfirmed', 'committed']);
  });
});

describe('an outage', () => {
  const calls: Record<
    string,
    { readonly service: Service; call(backend: Backend): Promise<unknown> }
  > = {
    'a read': { service: 'dynamodb', call: ({ store }) => store.read(tables.messages, putRow.key) },
    'a commit': { service: 'dynamodb', call: ({ store }) => store.commit([putRow]) },
    'a query': {
      service: 'dynamodb',
      call: ({ store }) => Array.fromAsync(store.query(tables.messages, { pk: 'a' })),
    },
    'a scan': {
      service: 'dynamodb',
      call: ({ store }) => Array.fromAsync(store.scan(tables.messages)),
    },
    'an upload': { service: 's3', call: (backend) => upload(backend, 'results/new') },
    'a HEAD request': { service: 's3', call: ({ bucket }) => bucket.head('results/a') },
    'a download': {
      service: 's3',
      call: ({ bucket }) => Array.fromAsync(bucket.open('results/a')),
    },
    'a list': { service: 's3', call: ({ bucket }) => Array.fromAsync(bucket.list('results/')) },
    'a deletion': { service: 's3', call: ({ bucket }) => bucket.delete('results/a') },
  };
  const names = Object.entries(calls).map(([name, { service }]) => ({ name, service }));

  it.each(names)(
    'of $service fails $name with an SDK error until it ends',
    async ({ name, service }) => {
      const { faults, createSandbox, clock, backend } = setUp();
      await upload(backend);
      const { sandboxBackend } = createSandbox();
      const call = async () => calls[name]?.call(sandboxBackend);
      faults.outage(service, minutes(1));

      await expect(call()).rejects.toMatchObject({
        name: 'ServiceUnavailable',
        $metadata: { httpStatusCode: 503 },
      });
      advanceSync(clock, seconds(59));
      await expect(call()).rejects.toThrow(service);
      expect(backend.store.peek(tables.messages, putRow.key)).toBeUndefined();
      expect(await backend.bucket.head('results/a')).toBeDefined();
      expect(await backend.bucket.head('results/new')).toBeUndefined();

      advanceSync(clock, seconds(1));
      await call();
      expect(faults.triggered).toMatchObject([{ kind: 'outage', target: service }]);
    },
  );

  it.each(names)('of another service does not affect $name', async ({ name, service }) => {
    const { faults, createSandbox, backend } = setUp();
    await upload(backend);
    for (const other of ['sqs', 'dynamodb', 's3', 'stream', 'lambda'] as const)
      if (other !== service) faults.outage(other, minutes(1));

    await calls[name]?.call(createSandbox().sandboxBackend);
  });

  it('of SQS is reported per message, and neither sends messages nor changes their visibility', async () => {
    const { faults, createSandbox, backend, clock } = setUp();
    const { sandboxBackend } = createSandbox();
    const messages = [message, { ...message, id: 'b', groupId: 'B' as GroupId }];
    const changes = [{ receiptHandle: 'h', timeout: seconds(1) }];
    faults.outage('sqs', minutes(1));

    const results = await sandboxBackend.sender.send('events', messages);
    const hidden = await sandboxBackend.visibility.changeVisibility('queue', changes);

    expect(results.map(({ kind }) => kind)).toEqual(['outage', 'outage']);
    expect(hidden).toEqual(['outage']);
    expect(backend.sent).toEqual([]);
    expect(backend.hidden).toEqual([]);
    advanceSync(clock, minutes(1));
    expect(await sandboxBackend.sender.send('events', [message])).toEqual([{ kind: 'sent' }]);
    expect(await sandboxBackend.visibility.changeVisibility('queue', changes)).toEqual(['hidden']);
  });

  it('does not use up an injected lost response', async () => {
    const { faults, createSandbox, clock } = setUp();
    const { sandboxBackend } = createSandbox();
    faults.loseResponse('commit');
    faults.outage('dynamodb', minutes(1));
    await expect(sandboxBackend.store.commit([putRow])).rejects.toThrow();

    advanceSync(clock, minutes(1));

    expect(await sandboxBackend.store.commit([putRow])).toEqual({ kind: 'unconfirmed' });
  });

  it('notifies its listener of the service and the end time', () => {
    const outages: unknown[] = [];
    const { clock } = createTestBackend();
    const faults = new FaultInjector(clock, (service, end) => outages.push([service, end]));

    faults.outage('stream', minutes(2));

    expect(outages).toEqual([['stream', clock.now() + minutes(2)]]);
  });
});

function createInjector() {
  const clock = new VirtualClock(testTime(0));
  const ends: Instant[] = [];
  const faults = new FaultInjector(clock, (_, end) => ends.push(end));
  return { clock, faults, ends };
}

describe('the duration of an outage', () => {
  it.each<[string, readonly Duration[]]>([
    ['a single one', [minutes(30)]],
    ['a long one, then a short one', [minutes(30), minutes(1)]],
    ['a short one, then a long one', [minutes(1), minutes(30)]],
  ])('ends with the latest outage: %s', (_, durations) => {
    const { clock, faults, ends } = createInjector();

    for (const duration of durations) faults.outage('dynamodb', duration);

    clock.step(testTime(minutes(30) - 1));
    expect(faults.isDown('dynamodb')).toBe(true);
    clock.step(testTime(minutes(30)));
    expect(faults.isDown('dynamodb')).toBe(false);
    expect(ends.at(-1)).toBe(testTime(minutes(30)));
  });

  it('starts again after an earlier outage has ended', () => {
    const { clock, faults } = createInjector();
    faults.outage('sqs', minutes(1));
    clock.step(testTime(minutes(5)));

    faults.outage('sqs', minutes(1));

    expect(faults.isDown('sqs')).toBe(true);
    clock.step(testTime(minutes(6)));
    expect(faults.isDown('sqs')).toBe(false);
  });
});
