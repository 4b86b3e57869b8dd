/*
 * Finds the tenant of an *unassigned* job, which is a job that should have a tenant but was stored without one, because
 * the setting `tenant` was added later. `lanekeeper reindex` gives such jobs their tenants, and an erasure refuses to
 * succeed while there are any (tenants/unassigned-jobs.ts).
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import { fatal, isFailure } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Store } from '../../core/ports/store.ts';
import { tenantJobName } from '../../core/stored/names.ts';
import { formatIssues, runSchema } from '../../core/values/schema.ts';
import { getDefinition, type JobDefinition } from '../definition/job-definition.ts';
import { chooseTenant } from '../definition/tenant-settings.ts';
import { type Engine, tryWrites } from '../engine/engine.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { readStoredInput } from '../engine/stored-input.ts';
import { incarnationIs } from '../fencing.ts';
import type { Job } from '../job.ts';
import type { JobRow } from '../row/job-row.ts';
import { buildTenantFields, readTenantRow } from '../row/tenant-row.ts';

const concurrency = 16;

/**
 * Returns the job from which an unassigned job gets its tenant, which is the job itself or one of its ancestors. It
 * returns `undefined` for any other job, and if the input that would tell the tenant is gone.
 *
 * @param hasSetting - says whether the jobs with this name have the setting `tenant`
 */
export async function findTenantSource(
  store: Store,
  job: JobRow,
  hasSetting: (jobName: string) => boolean,
): Promise<JobRow | undefined> {
  if (job.tenant !== undefined || job.name === tenantJobName) return undefined;
  if (hasSetting(job.name)) return (job.input ?? job.inputKey) === undefined ? undefined : job;
  const parent = job.parent && (await readWellFormedJob(store, job.parent.id));
  if (parent === undefined || parent.incarnation !== job.parent?.incarnation) return undefined;
  return parent.tenant === undefined ? findTenantSource(store, parent, hasSetting) : parent;
}

/** Gives the unassigned jobs their tenants during one run of `lanekeeper reindex`. */
export class TenantAssignment {
  /** How many jobs have got their tenant. */
  count = 0;
  readonly #backend: Backend;
  readonly #engine: Engine;
  /** The jobs that have the setting `tenant`, by their names. */
  readonly #definitions: ReadonlyMap<string, JobDefinition>;
  readonly #tenants = new Set<string>();
  readonly #problems: string[] = [];

  constructor(backend: Backend, engine: Engine, jobs: readonly Job[]) {
    const withSetting = jobs.map(getDefinition).filter(({ tenant }) => tenant !== undefined);
    this.#backend = backend;
    this.#engine = engine;
    this.#definitions = new Map(withSetting.map((job) => [job.name, job]));
  }

  /** Does nothing unless the job is unassigned. */
  async assign(job: JobRow): Promise<void> {
    if (this.#definitions.size === 0) return;
    const tenant = await this.#findTenant(job).catch((error) => {
      if (!isFailure(error, 'tenant-invalid')) throw error;
      this.#problems.push(
        `no tenant can be erased while job ${job.id} has no tenant, which can't be computed: ${error.message}. Let the job's schema and its setting "tenant" accept the input, or erase the job with "lanekeeper jobs erase", and run this command again`,
      );
      return undefined;
    });
    if (tenant === undefined) return;
    // The write leaves the version alone, so that it doesn't disturb a worker, and holds whatever state the job is in.
    const isUnassigned = { kind: 'absent', field: 'tenant', guard: 'no-tenant' } as const;
    const when = [incarnationIs(job.incarnation), isUnassigned];
    const write = buildUpdate(job, buildTenantFields(job.id, tenant), when);
    if (!(await tryWrites(this.#engine, [write]))) return;
    this.count += 1;
    this.#tenants.add(tenant);
  }

  /** Returns what an operator has to resolve. A tenant may have been erased before these jobs had the setting. */
  async listProblems(): Promise<readonly string[]> {
    const problems = [...this.#problems];
    await forEachConcurrently(this.#tenants, concurrency, async (tenant) => {
      if ((await readTenantRow(this.#engine.store, tenant))?.status !== 'erased') return;
      problems.push(
        `tenant ${JSON.stringify(tenant)} has been erased, but still has jobs that didn't have the setting "tenant" then. Once they have their tenant, erase it again with "lanekeeper tenants erase"`,
      );
    });
    return problems;
  }

  async #findTenant(job: JobRow): Promise<string | undefined> {
    const hasSetting = (name: string) => this.#definitions.has(name);
    const source = await findTenantSource(this.#engine.store, job, hasSetting);
    if (source === undefined || source.tenant !== undefined) return source?.tenant;
    const definition = this.#definitions.get(source.name) as JobDefinition;
    return computeTenant(definition, await readStoredInput(this.#backend.bucket, source));
  }
}

/** @throws Failure `tenant-invalid` */
async function computeTenant(
  definition: JobDefinition,
  input: unknown,
): Promise<string | undefined> {
  const checked = await runSchema(definition.input, input).catch((cause: unknown) => {
    throw fatal('tenant-invalid', `its schema threw ${String(cause)}`, { cause });
  });
  if (checked.issues === undefined) return chooseTenant(definition.tenant, checked.value);
  throw fatal(
    'tenant-invalid',
    `its input doesn't match the schema: ${formatIssues(checked.issues)}`,
  );
}
