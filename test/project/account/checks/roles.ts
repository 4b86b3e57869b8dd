// These checks make each role work, and then look for what was denied. A job often succeeds despite a denial, because
// the relay or the timer repeats the request with its own role.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvokeCommand } from '@aws-sdk/client-lambda';
import { listDueKeys } from '../../../../lib/core/stored/index-keys.ts';
import { jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../../lib/core/stored/names.ts';
import { days, minutes, seconds } from '../../../../lib/index.ts';
import type { SweepReport } from '../../../../lib/jobs/maintenance/sweeper.ts';
import { readJobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findUnpublished } from '../../../../lib/tools/operations/events.ts';
import { scheduled, task } from '../app/definitions.ts';
import { type Assumption, waitFor } from '../assumption.ts';
import { isDenial, isOnEmulator } from '../clients.ts';
import { type Context, submitGroup, waitForSuccess } from '../context.ts';
import { readLogs } from '../logs.ts';

const source = 'The service authorization reference, and iam-simulate';

export const roles: readonly Assumption[] = [
  {
    id: 'schedule',
    claim:
      'The built-in function that starts scheduled jobs has enough permissions to submit a job that has a `limit`',
    source,
    code: 'lib/plan/built-ins.ts',
    method: 'Waits for a job that is scheduled every minute',
    async check({ jobs, signal }) {
      const { length } = await waitFor(signal, {
        what: 'a scheduled job that has succeeded',
        read: () => jobs.list(scheduled, { status: 'succeeded' }).toArray(),
        until: (views) => views.length > 0,
      });
      return `Scheduled jobs that have succeeded: ${length}.`;
    },
  },
  {
    id: 'caller',
    claim:
      "The construct's `grantSubmit` method lets a user's function submit, read, list, notify, cancel and erase the granted jobs, and read their inputs. Its `grantReadTables` method lets the function read tables with `createTables`",
    source,
    code: 'lib/infra/callers/callers.ts',
    method: 'Invokes a function that does so, with an input that goes to the bucket',
    async check(context) {
      const [finished = ''] = await submitGroup(context, task, 'erased', ['note']);
      const { id } = await waitForSuccess(context, task, finished);
      const readRow = () => readJobRow(context.backend.store, id);
      // A job can't be erased before its event is marked as published.
      await waitFor(context.signal, {
        what: 'the relay to publish the event',
        read: readRow,
        until: (row) => row !== undefined && findUnpublished(row) === undefined,
      });
      const answer = await invoke(context, context.outputs.CallerFunction, { finished });
      assert.deepEqual(JSON.parse(answer), { paddingLength: 20_000, entries: [finished] });
      assert.ok((await readRow())?.erasedAt, 'The job was not erased.');
      // It is the second of its group, so the first must have ended.
      await waitForSuccess(context, task, 'notified');
      return 'One job was cancelled, one got its notification, and one was erased. An input and a row were read.';
    },
  },
  {
    id: 'file-link',
    claim:
      'A function that has only been granted `grantReadFiles` can use `getFile` to create a download link for a result file. The link opens the file, or returns 404 if the file is missing',
    source:
      'S3 user guide, "Sharing objects with presigned URLs", and the API reference of GetObject',
    code: 'lib/jobs/client/result-file.ts',
    method: 'Has such a function sign two links, and opens them without credentials',
    async check(context) {
      const [key = ''] = await submitGroup(context, task, 'linked', ['note']);
      const { file } = await waitForSuccess(context, task, key);
      assert.ok(file, 'The job has no file.');
      // A link holds the role's session token, and S3's errors can repeat it. So the report gets only the status.
      const download = async (fileKey: string) => {
        const link = JSON.parse(await invoke(context, context.outputs.ReaderFunction, { fileKey }));
        const response = await fetch(link, { signal: context.signal });
        return { status: response.status, text: await response.text() };
      };
      const [found, missing] = [await download(file.key), await download(`${file.key}-missing`)];
      const observed = `S3 answered ${found.status} for the file, and ${missing.status} for a missing one.`;
      assert.ok(found.text === 'a note' && missing.status === 404, observed);
      return observed;
    },
  },
  {
    id: 'cleanup',
    claim:
      "The built-in `cleanup` function can delete an expired job's file and row, although the bucket's policy forbids everyone else to delete the file",
    source,
    code: 'lib/plan/built-ins.ts',
    method: 'Marks a job with a file as expired, and invokes the cleanup',
    async check(context) {
      const { store, bucket, clock } = context.backend;
      const [key = ''] = await submitGroup(context, task, 'swept', ['note']);
      const { id, file } = await waitForSuccess(context, task, key);
      assert.ok(file, 'The job has no file.');
      const past = clock.now() - minutes(1);
      const due = { dueKey: listDueKeys('clean')[0] ?? '', dueAt: past };
      const set = { ...due, expiredAt: past, erasedAt: past, sweptAt: past - days(1) };
      const when = [{ guard: 'job-exists', kind: 'present' }] as const;
      // The index lags behind the row, and the relay may still change the row, so one run may not be enough.
      await waitFor(context.signal, {
        what: 'the cleanup to delete the job',
        async read() {
          await store.commit([
            { table: tables.jobs, key: jobRowKey(id), when, kind: 'update', set },
          ]);
          await sleep(seconds(1));
          const answer = await invoke(context, context.outputs.CleanupFunction);
          const { failed }: SweepReport = JSON.parse(answer);
          assert.equal(failed, 0, `The cleanup reports ${answer}.`);
          return (await readJobRow(store, id))?.status;
        },
        until: (status) => status === undefined,
      });
      assert.equal(await bucket.head(file.key), undefined, 'The file is still there.');
      return 'The row and the file are gone.';
    },
  },
  {
    id: 'denials',
    claim:
      "The functions need no permission that they don't have, so their logs show no denied request at the end of the run",
    source,
    code: 'lib/plan/plan.ts',
    method: "Searches all the functions' logs, after all other checks",
    phase: 'logs',
    async check(context) {
      // Lambda delivers a line within seconds.
      if (!isOnEmulator()) await sleep(seconds(30), undefined, { signal: context.signal });
      const logs = [...(await readLogs(context))];
      const count = logs.flatMap(([, lines]) => lines).length;
      assert.ok(
        count > 0,
        'The logs are empty. The functions may lack the permission to write them.',
      );
      const denials = logs.flatMap(([group, lines]) => {
        const { length, 0: first } = lines.filter(isDenial);
        return first === undefined ? [] : `${length} in ${group}, such as ${first.slice(0, 600)}`;
      });
      assert.ok(denials.length === 0, `Denials: ${denials.join('\n')}`);
      return `None of ${count} lines in ${logs.length} logs shows a denial.`;
    },
  },
];

/** Returns the function's answer. */
async function invoke({ clients }: Context, FunctionName: string, event = {}): Promise<string> {
  const command = new InvokeCommand({ FunctionName, Payload: JSON.stringify(event) });
  const { FunctionError, Payload } = await clients.lambda.send(command);
  const answer = Payload?.transformToString() ?? '';
  assert.ok(!FunctionError, `The function answered ${answer}`);
  return answer;
}
