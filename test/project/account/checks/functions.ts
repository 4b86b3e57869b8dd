import assert from 'node:assert/strict';
import { InvokeCommand } from '@aws-sdk/client-lambda';
import { SendMessageBatchCommand, SendMessageCommand } from '@aws-sdk/client-sqs';
import { tables, targets } from '../../../../lib/core/stored/names.ts';
import { failureRowKey } from '../../../../lib/core/stored/queue-keys.ts';
import { minutes } from '../../../../lib/index.ts';
import { parseFailureRow } from '../../../../lib/queues/failure-rows.ts';
import { fragile, log, stalled, stalledTimeout } from '../app/definitions.ts';
import { type Assumption, formatSeconds, NotChecked, outlast, waitFor } from '../assumption.ts';
import { type Context, expectLog, runCli, submitGroup, waitForSuccess } from '../context.ts';
import { readLogGroup } from '../logs.ts';

export const functions: readonly Assumption[] = [
  {
    id: 'cold-start',
    claim:
      "A worker's bundled code starts on Lambda's Node.js 26 runtime, and finds the AWS SDK there",
    source: 'Lambda developer guide, "Runtime-included SDK versions"',
    code: 'lib/infra/lambda/bundling.ts',
    method: 'Invokes a new worker with an empty batch, and reports its cold start',
    phase: 'first',
    async check({ clients, outputs }) {
      const {
        FunctionError,
        Payload,
        LogResult = '',
      } = await clients.lambda.send(
        new InvokeCommand({
          FunctionName: outputs.WorkerFunction,
          Payload: JSON.stringify({ Records: [] }),
          LogType: 'Tail',
        }),
      );
      assert.ok(!FunctionError, `The function answered ${Payload?.transformToString()}`);
      const tail = Buffer.from(LogResult, 'base64').toString();
      const numbers = tail.match(/(Init Duration|Max Memory Used): [\d.]+ \w+/g);
      return numbers ? `${numbers.join(', ')}.` : 'It started. Its log has no numbers.';
    },
  },
  {
    id: 'doctor',
    claim:
      'AWS describes the deployed resources in the form that `lanekeeper doctor`, the command that checks a deployment, expects',
    source: 'The API references of the services',
    code: 'lib/tools/doctor/doctor.ts',
    method:
      'Runs `lanekeeper doctor` on the new stack, which must find no error. It warns of the loop detection that **early-sends** needs',
    phase: 'first',
    async check(context) {
      const lines = (await outlast(context.signal, () => runCli(context, 'doctor'))).split('\n');
      return lines.filter((line) => /^(warning |errors:)/.test(line)).join('\n');
    },
  },
  {
    id: 'hard-timeout',
    claim:
      "Lambda stops a function's code at its timeout. A worker therefore doesn't have to renew its lease (the time for which it owns a job) if the lease outlasts that timeout",
    source: 'Lambda developer guide, "Understanding the Lambda execution environment lifecycle"',
    code: 'lib/jobs/handler/claim.ts',
    method:
      'A job blocks its thread past the timeout and then writes a row, which must never appear',
    async check(context) {
      const [key = ''] = await submitGroup(context, fragile, 'hang', ['hang']);
      const { generation } = await waitForSuccess(context, fragile, key);
      assert.ok(generation > 1, 'The attempt that blocked its thread has finished the job.');
      const row = await context.backend.store.read(log.name, { id: 'hang-survived' });
      assert.ok(row === undefined, 'The code went on after the timeout.');
      return `The row is absent, and attempt ${generation} finished the job.`;
    },
  },
  {
    id: 'exit-after-response',
    claim:
      'The code in a function can send the response to Lambda, instead of returning it, and then exit. Lambda accepts that response, and starts a new process for the next event. lanekeeper uses this to stop a handler that keeps running after its time is up',
    source:
      'Lambda developer guide, "Using the Lambda runtime API", which does not describe such an exit',
    code: 'lib/batch/end-process.ts',
    method:
      'The second of three messages ignores its signal and times out. Its write must never come, and the first must not be repeated',
    async check(context) {
      const bodies = ['ordered', 'paid', 'refunded'];
      return expectEachOnce(context, context.outputs.OverrunQueueUrl, 'ignored-signal', bodies);
    },
  },
  {
    id: 'error-before-response',
    claim:
      "If a function's code reports an error to Lambda and then returns a response, the invocation fails. Messages that it has deleted with a queue URL built from the ARN don't return. Nothing is therefore lost behind a mapping without `ReportBatchItemFailures`",
    source:
      'Lambda developer guide, "Using the Lambda runtime API", and the source of its Node.js runtime',
    code: ['lib/batch/unknown-mapping.ts', 'lib/batch/delete-messages.ts'],
    method:
      'The second of three messages fails once, behind such a mapping and behind middleware that answers errors',
    async check(context) {
      const bodies = ['ordered', 'declined', 'refunded'];
      return expectEachOnce(context, context.outputs.UnknownQueueUrl, 'unknown-mapping', bodies);
    },
  },
  {
    id: 'cold-timeout',
    claim:
      "The default margin, the time that lanekeeper reserves before Lambda's timeout, is long enough even in a new process with the default memory. If a `defineQueue` handler hangs there, lanekeeper records the failure as `timed-out` at the message's first delivery",
    source:
      'Our measurements with the share of a core that the Lambda developer guide gives in "Configure Lambda function memory"',
    code: 'lib/batch/deadline.ts',
    method:
      'Sends one message to a queue whose function has never run, and whose handler hangs. Reports how much time was left',
    // On an emulator, the other checks would compete with the function for the CPU.
    phase: 'last',
    async check(context) {
      const { failing, failures } = await runStalledMessage(context);
      const { hasHung, duration } = await readStalledLog(context);
      // For example, Lambda may have throttled the first delivery.
      if (!hasHung) throw new NotChecked("The message's first delivery didn't reach the handler.");
      const ending =
        duration < stalledTimeout
          ? `The invocation ended with ${formatSeconds(stalledTimeout - duration)} left`
          : 'Lambda killed the function at its timeout';
      assert.ok(failing, `${ending}, before lanekeeper had recorded the handler's timeout.`);
      const observed = `${ending}. lanekeeper had recorded ${failing.failure.code}, with a failure count of ${failures}.`;
      assert.ok(failing.failure.code === 'timed-out' && failures === 1, observed);
      return observed;
    },
  },
];

/** Sends one group of messages to a queue of app/overrun.ts. */
async function expectEachOnce(
  context: Context,
  QueueUrl: string,
  MessageGroupId: string,
  bodies: readonly string[],
): Promise<string> {
  if (process.env['LANEKEEPER_EMULATOR'] === 'ministack')
    throw new NotChecked('MiniStack gives a Node.js function no runtime API.');
  const Entries = bodies.map((Id) => ({
    Id,
    MessageBody: Id,
    MessageGroupId,
    MessageDeduplicationId: Id,
  }));
  await context.clients.sqs.send(new SendMessageBatchCommand({ QueueUrl, Entries }));
  await expectLog(context, MessageGroupId, bodies);
  return 'Each message was written once, in order.';
}

/**
 * Sends a message to the queue `stalled`, and returns the row in which lanekeeper records that message's failures. If
 * the first delivery records nothing, this returns an empty row once the second delivery has succeeded.
 */
async function runStalledMessage({ backend, clients, resources, signal }: Context) {
  const QueueUrl = resources.targets[targets.queue(stalled.name)] ?? '';
  const ids = { MessageGroupId: 'stalled', MessageDeduplicationId: 'stalled' };
  const { MessageId = '' } = await clients.sqs.send(
    new SendMessageCommand({ QueueUrl, MessageBody: 'null', ...ids }),
  );
  const key = failureRowKey(QueueUrl.split('/').at(-1) ?? '', MessageId);
  const { row } = await waitFor(signal, {
    what: 'a recorded failure or a second delivery',
    read: async () => ({
      row: parseFailureRow(await backend.store.read(tables.messages, key)),
      secondDelivery: await backend.store.read(log.name, { id: 'stalled' }),
    }),
    until: (seen) => seen.row.failing !== undefined || seen.secondDelivery !== undefined,
    // A new mapping can take minutes to start, and the second delivery comes 3 minutes after the first.
    timeout: minutes(10),
  });
  return row;
}

/** Waits for Lambda's report on the first invocation of the queue `stalled`, which includes its duration in ms. */
async function readStalledLog({ clients, resources, signal }: Context) {
  const group = resources.logGroups?.[targets.queue(stalled.name)] ?? '';
  const report = /^REPORT .*?\sDuration: ([\d.]+) ms/m;
  const text = await waitFor(signal, {
    what: "Lambda's report in the function's log",
    read: async () => (await readLogGroup(clients, group)).join('\n'),
    until: (seen) => report.test(seen),
  });
  return { hasHung: text.includes('The handler hangs.'), duration: Number(report.exec(text)?.[1]) };
}
