/*
 * Takes the place of Lambda's runtime in the process that run-case.ts starts. It invokes a bundle's handler once, and
 * ends the process after the response or at the timeout. Its last line of output is the time left, in milliseconds.
 */

import { subscribe } from 'node:diagnostics_channel';
import { writeSync } from 'node:fs';
import { request } from 'node:http';
import type { SQSEvent } from 'aws-lambda';
import { installCpuClock } from './cpu-clock.ts';

export interface Invocation {
  readonly bundleUrl: string;
  readonly event: SQSEvent;
  readonly timeout: number;
  readonly cpuShare: number;
}

export async function invoke({ bundleUrl, event, timeout, cpuShare }: Invocation): Promise<void> {
  // As on Lambda, loading the bundle doesn't count towards the timeout.
  const { handler } = await import(bundleUrl);
  installCpuClock(cpuShare);
  const timeoutAt = Date.now() + timeout;
  const getRemainingTimeInMillis = () => timeoutAt - Date.now();
  exitAt(timeoutAt);
  process.on('exit', () => writeSync(1, String(getRemainingTimeInMillis())));

  // If the handler's work is still running, lanekeeper sends the response and exits by itself, so this never returns.
  const response = await handler(event, { awsRequestId: 'bench', getRemainingTimeInMillis });
  const url = `http://${process.env['AWS_LAMBDA_RUNTIME_API']}/2018-06-01/runtime/invocation/bench/response`;
  request(url, { method: 'POST' }, () => process.exit()).end(JSON.stringify(response));
}

/** Unlike Lambda, a timer can't interrupt running code, so we also check the time before each request and log line. */
function exitAt(timeoutAt: number): void {
  const exitIfLate = () => {
    if (Date.now() >= timeoutAt) process.exit();
  };
  setTimeout(exitIfLate, timeoutAt - Date.now());
  subscribe('http.client.request.start', exitIfLate);
  for (const stream of [process.stdout, process.stderr])
    stream.write = (line) => {
      exitIfLate();
      writeSync(1, String(line));
      return true;
    };
}
