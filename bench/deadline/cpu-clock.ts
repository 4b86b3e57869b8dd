/*
 * Simulates a share of a core, by replacing `Date.now` and `setTimeout`. The process runs at full speed, but with a
 * share of 0.25, each millisecond of CPU time advances its clock by four. When the process has nothing left to do but
 * wait for a timer, the clock jumps to that timer.
 *
 * Waiting for a core or for a response doesn't advance the clock. Other load on the machine therefore matters little,
 * but the results are optimistic, because real requests to AWS take time.
 */

/** Replaces the clock of this process for the rest of its life. */
export function installCpuClock(share: number): void {
  const timers = new Set<{ readonly dueAt: number; run(): void }>();
  const findNextTimer = () => [...timers].sort((a, b) => a.dueAt - b.dueAt)[0];
  let offset = Date.now() - readCpuMs() / share;

  Date.now = () => Math.ceil(offset + readCpuMs() / share);
  Object.assign(globalThis, {
    setTimeout(callback: (...args: unknown[]) => void, delay = 0, ...args: unknown[]) {
      const timer = { dueAt: Date.now() + delay, run: () => callback(...args), unref: () => timer };
      timers.add(timer);
      return timer;
    },
    clearTimeout: timers.delete.bind(timers),
  });

  function runDueTimer(): void {
    const timer = findNextTimer();
    if (timer === undefined || timer.dueAt > Date.now()) return;
    timers.delete(timer);
    timer.run();
    setImmediate(runDueTimer);
  }

  // A timer can also become due while the process is busy with its requests.
  setInterval(runDueTimer, 4).unref();
  // Node.js doesn't know about our timers, so it emits `beforeExit` whenever only they are left.
  process.on('beforeExit', () => {
    const timer = findNextTimer();
    if (timer === undefined) return;
    offset += Math.max(0, timer.dueAt - Date.now());
    setImmediate(runDueTimer);
  });
}

function readCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
