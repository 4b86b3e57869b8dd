// The methods of the `jobs` client that only read.

import { createCursor } from '../../core/cursor.ts';
import { type Failure, fatal, settingFailure } from '../../core/failures/failure.ts';
import type { Store } from '../../core/ports/store.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { createJobId } from '../../core/stored/job-keys.ts';
import { ignoreObserverErrors } from '../../core/telemetry/instrument.ts';
import {
  addDuration,
  type Duration,
  elapsed,
  milliseconds,
  min,
  multiply,
  seconds,
} from '../../core/time.ts';
import type { JobFilter } from '../definition/client-api.ts';
import { listSemaphoreNames } from '../definition/deployed-jobs.ts';
import { getDefinition } from '../definition/job-definition.ts';
import { checkTenant } from '../definition/tenant-settings.ts';
import type { TenantView } from '../definition/tenant-view.ts';
import type { Engine } from '../engine/engine.ts';
import { readJobOrThrow } from '../engine/malformed-rows.ts';
import { hasInput, readStoredInput } from '../engine/stored-input.ts';
import type { Job } from '../job.ts';
import { hasEnded, type JobRow } from '../row/job-row.ts';
import { readTenantRow } from '../row/tenant-row.ts';
import { readStep } from '../steps/read-step.ts';
import { requireUse } from '../tables/uses.ts';
import { type ClientContext, missingFailure } from './client-context.ts';
import { createJobView } from './job-view.ts';
import { checkFilter, listJobs } from './list.ts';
import { getFile } from './result-file.ts';

export function createReadMethods({ backend, permissions, getEngine }: ClientContext) {
  return {
    async get(job: Job, key: string) {
      const row = await readJobByKey(getEngine(job).store, job, key);
      return row && createJobView(backend, row);
    },
    async wait(job: Job, key: string, settings: { readonly timeout: Duration }) {
      checkRequestFields('jobs.wait', settings, { timeout: true });
      return createJobView(backend, await waitForEnd(getEngine(job), job, key, settings.timeout));
    },
    list(jobs: Job | readonly Job[], filter: JobFilter = {}) {
      const definitions = [jobs].flat().map((job) => {
        requireUse(permissions, getDefinition(job));
        const names = { name: job.name, groupName: listSemaphoreNames(job).group };
        checkFilter(names, filter);
        return names;
      });
      if (Array.isArray(jobs) && filter.tenant === undefined)
        throw fatal('tenant-invalid', 'jobs.list needs the filter "tenant" for an array of jobs');
      const { store, clock } = backend;
      const reader = { store, clock, observe: ignoreObserverErrors(backend.observe) };
      // The cursor reads later, when the caller may have changed the filter's object for another tenant.
      const copy = { ...filter };
      return createCursor(async function* () {
        for await (const row of listJobs(reader, definitions, copy))
          yield createJobView(backend, row);
      });
    },
    async getTenant(tenant: string): Promise<TenantView> {
      const row = await readTenantRow(backend.store, checkTenant(tenant));
      const { status = 'open', cancelled = 0, remaining } = row ?? {};
      return { status, cancelled, remaining };
    },
    getFile(job: Job, key: string) {
      // We check the permission without `getEngine`, because creating an engine needs the name of the jobs table. A
      // function that may only read result files isn't given that name.
      requireUse(permissions, getDefinition(job));
      return getFile(backend, job.name, key);
    },
    async readInput(job: Job, key: string) {
      const row = await readJobByKey(getEngine(job).store, job, key);
      if (row === undefined) throw missingFailure(job, key);
      if (!hasInput(row)) throw erasedFailure(job, key);
      return readStoredInput(backend.bucket, row);
    },
    readStep: async (job: Job, key: string, name: string) =>
      readStep(backend.bucket, await readJobByKey(getEngine(job).store, job, key), name),
  };
}

function readJobByKey(store: Store, job: Job, key: string): Promise<JobRow | undefined> {
  return readJobOrThrow(store, createJobId(job.name, key));
}

async function waitForEnd({ store, clock }: Engine, job: Job, key: string, timeout: Duration) {
  if (typeof timeout !== 'number' || !(timeout >= 0))
    throw settingFailure(
      `the option "timeout" of jobs.wait must be a duration such as seconds(10), got ${timeout}`,
    );
  const deadline = addDuration(clock.now(), timeout);
  for (let pause = milliseconds(50); ; pause = min(multiply(pause, 1.5), seconds(1))) {
    const row = await readJobByKey(store, job, key);
    if (row === undefined) throw missingFailure(job, key);
    if (hasEnded(row) || clock.now() >= deadline) return row;
    await clock.sleep(min(pause, elapsed(clock.now(), deadline)));
  }
}

function erasedFailure({ name }: Job, key: string): Failure {
  return fatal(
    'job-erased',
    `job "${name}" with the key ${JSON.stringify(key)} was erased or superseded, or its tenant was erased, or its retention is over, so it has no input any more. Read the input before you erase the job`,
  );
}
