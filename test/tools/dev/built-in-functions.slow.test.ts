import { expect, it, vi } from 'vitest';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { type Observer, overrideBackend } from '../../../lib/core/ports/backend.ts';
import { milliseconds, min } from '../../../lib/core/time.ts';
import { runBuiltInFunctions } from '../../../lib/tools/dev/built-in-functions.ts';
import type { DevEvent } from '../../../lib/tools/dev/events.ts';
import { MemoryServices } from '../../../lib/tools/dev/memory/memory-services.ts';
import { waitUntil } from './project.ts';
import { emptyPlan } from './services.ts';

it('the dev server runs the cleanup and the timer at intervals', async () => {
  using services = new MemoryServices(() => {});
  const deployment = await services.deploy(emptyPlan);
  const { backend } = deployment;
  const { sleep } = systemClock;
  using _shortSleep = vi
    .spyOn(systemClock, 'sleep')
    .mockImplementation((duration, signal) => sleep(min(duration, milliseconds(50)), signal));
  using query = vi.spyOn(backend.store, 'query');
  const kinds: string[] = [];
  const observe: Observer = ({ kind }) => void kinds.push(kind);
  const events: DevEvent[] = [];
  const shutdown = new AbortController();

  const running = runBuiltInFunctions({
    getDeployment: () => ({ ...deployment, backend: overrideBackend(backend, { observe }) }),
    signal: shutdown.signal,
    emit: (event) => events.push(event),
  });

  const countSweeps = () => query.mock.calls.filter(([, { pk }]) => pk === 'clean#0').length;
  await waitUntil(() => kinds.filter((kind) => kind === 'timer-ran').length > 1);
  await waitUntil(() => countSweeps() > 1);
  shutdown.abort();
  await running;
  expect(events).toEqual([]);
});
