import assert from 'node:assert/strict';
import { InvokeCommand } from '@aws-sdk/client-lambda';
import { fragile, log } from '../app/definitions.ts';
import { type Assumption, outlast } from '../assumption.ts';
import { runCli, submitGroup, waitForSuccess } from '../context.ts';

export const functions: readonly Assumption[] = [
  {
    id: 'cold-start',
    claim: "A worker's bundle starts on Lambda's Node.js 24, which provides the AWS SDK",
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
    claim: 'AWS describes the deployed resources as the doctor expects',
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
    claim: 'Lambda stops a function at its timeout, so a lease that lasts longer needs no renewal',
    source: 'Lambda developer guide, "Understanding the Lambda execution environment lifecycle"',
    code: 'lib/jobs/attempt/claim.ts',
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
];
