/*
 * Looks for signs that the process is doing real work, such as an open socket or a busy thread pool.
 *
 * In tests, time-driver.ts advances a simulated clock. Before it does, it has to know whether a pending handler is
 * working or hangs, but Node.js doesn't say what a promise is waiting for. So the driver polls these functions. It
 * waits up to 30 real seconds for a handler if a file, socket or timer is open, and only 150 ms if there is no sign of
 * work.
 */

import { isMainThread } from 'node:worker_threads';
import { type Duration, milliseconds } from '../../core/time.ts';
import { listHiddenFileRequests } from './hidden-file-requests.ts';
import { hostTimers } from './host-timers.ts';

/** If Node's thread pool has used more CPU time than this, we assume that a handler is waiting for the pool. */
const noticeablePoolTime = milliseconds(5);

/**
 * Tracks how long Node's thread pool, which runs work such as `gzip`, has been idle. The result's `quietTime` is that
 * time in milliseconds. The driver's polling loop updates it by calling `addPause` each time that the loop has slept.
 *
 * `quietTime` adds up the sleeps that the driver asked for, rather than the time that really passed. On a loaded
 * machine the whole process can stand still for a while, and a handler that got no CPU must not be mistaken for one
 * that hangs.
 *
 * @param limit - after this much real time, work in the pool no longer resets `quietTime`, so that the polling ends
 */
export function watchThreadPool(limit: Duration) {
  const start = hostTimers.now();
  let lastPoolTime = measureThreadPool();
  const watch = { quietTime: 0, addPause };
  function addPause(pause: number): void {
    const now = hostTimers.now();
    const poolTime = measureThreadPool();
    watch.quietTime += pause;
    const hasPoolWorked = poolTime - lastPoolTime > noticeablePoolTime;
    if (hasPoolWorked && now - start < limit) {
      lastPoolTime = poolTime;
      watch.quietTime = 0;
    }
  }
  return watch;
}

/**
 * Returns how many milliseconds of CPU time all threads but the main one have used. We have to measure this, because
 * Node.js lists no active resource for work in its thread pool, such as `gzip` or `pbkdf2`.
 */
function measureThreadPool(): number {
  // If this test runs in a worker thread, the CPU time of the process may include other tests.
  if (!isMainThread) return 0;
  const all = process.cpuUsage();
  const main = process.threadCpuUsage();
  return (all.user + all.system - main.user - main.system) / 1000;
}

export function countFilesAndSockets(): number {
  return listActiveResources().filter((kind) => kind !== 'Timeout').length;
}

/**
 * Lists the open files, sockets and timers. It leaves out listening servers, because a handler can wait only for one of
 * a server's connections, and not for the server itself.
 */
export function listActiveResources(): readonly string[] {
  const resources = [...process.getActiveResourcesInfo(), ...listHiddenFileRequests()];
  return resources.filter((kind) => kind !== 'TCPServerWrap');
}

/**
 * Returns how many of the active timers we attribute to Jest. While a test runs, Jest has one timer for the test's
 * timeout, and a second one if its reporter is in the same process. If the driver took these for a handler's timers, it
 * would wait the full 30 seconds for a mock that never settles.
 */
export function countTimersOfJest(): number {
  // biome-ignore lint/style/noProcessEnv: this is not one of our settings. Jest sets it in every test.
  if (process.env['JEST_WORKER_ID'] === undefined) return 0;
  return Math.min(2, listActiveResources().length - countFilesAndSockets());
}

/** Whether the process is waiting for the file system or a DNS lookup. Such requests always end by themselves. */
export function hasPendingIo(): boolean {
  // Node.js gives these requests names such as `FSReqCallback` and `GetAddrInfoReqWrap`.
  return listActiveResources().some((kind) => kind.includes('Req'));
}
