// Usage: overrunning-function.ts KIND [heeds-signal | in-a-test | hangs-first]
// One invocation of a handler behind middy, with three pieces of work in one group. The second times out.
// If the process outlives the response, that work resumes, as it would after a thaw.

import middy from '@middy/core';
import type { Context } from 'aws-lambda';
import { withPorts } from '../../lib/core/invocation/context-ports.ts';
import { systemClock } from '../../lib/core/invocation/system-clock.ts';
import {
  defineQueue,
  fifoHandler,
  type HandlerContext,
  type Observer,
  seconds,
  streamHandler,
} from '../../lib/index.ts';
import { buildFunctionLimits } from '../../lib/plan/access/queue-access.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { createRecord, createSqsEvent, createTestBackend } from '../support/backend.ts';
import { countJob, submitJobMessages } from '../support/count-job.ts';
import { kafkaEvent, kafkaRecord } from './streams/events.ts';

const [kind, variant] = process.argv.slice(2);
const names = variant === 'hangs-first' ? ['A2', 'A3'] : ['A1', 'A2', 'A3'];
const print = (line: string) => void process.stdout.write(`${line}\n`);
let thaw = (): void => {};

async function work(name: string, signal: AbortSignal): Promise<undefined> {
  if (name === 'A2')
    await new Promise<void>((resolve, reject) => {
      thaw = resolve;
      if (variant === 'heeds-signal') signal.addEventListener('abort', reject);
    });
  print(`wrote ${name}`);
}

// With this margin the signal fires after 2 seconds, and a busy machine has ample time for the rest.
const [timeout, margin] = [seconds(60), seconds(58)];
const observe: Observer = (event) => void (event.kind === 'process-ended' && print(event.kind));
const handle = ({ body }: { body: string }, { signal }: HandlerContext) => work(body, signal);

async function prepare(): Promise<[(event: never, context: Context) => Promise<unknown>, unknown]> {
  const settings = { parse: String, handle, margin, observe };
  const memory = createTestBackend();
  const functionLimits = buildFunctionLimits(timeout, { margin });
  const backend = { ...memory, clock: systemClock, observe, functionLimits };
  const records = names.map((body) => createRecord(body, { body }));
  for (const { attributes } of records) attributes.SentTimestamp = String(Date.now());
  const event = createSqsEvent(...records);
  if (kind === 'fifoHandler') return [fifoHandler(settings), event];
  if (kind === 'defineQueue')
    return [
      createHandlerOn(defineQueue({ name: 'orders', parse: String, handle }), backend),
      event,
    ];
  if (kind === 'streamHandler') {
    const all = names.map((value, offset) =>
      kafkaRecord(['orders', 0, offset], { key: 'A', value }),
    );
    return [streamHandler({ ...settings, source: 'kafka' }), kafkaEvent(...all)];
  }
  const job = countJob(({ key, signal }) => work(key, signal));
  return [
    createHandlerOn(job, backend),
    createSqsEvent(...(await submitJobMessages(memory, job, ...names))),
  ];
}

const [handler, event] = await prepare();
const context = {
  awsRequestId: 'request-1',
  getRemainingTimeInMillis: (): number => timeout,
} as Context;
await middy(handler)(
  event as never,
  variant === 'in-a-test' ? withPorts(context, { clock: systemClock }) : context,
);
print('returned');
thaw();
