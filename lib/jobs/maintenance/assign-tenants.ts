/*
 * Finds the tenant of an *unassigned* job, which is a job that should have a tenant but was stored without one, because
 * the setting `tenant` was added later. `lanekeeper reindex` gives such jobs their tenants, and an erasure refuses to
 * succeed while there are any (tenants/unassigned-jobs.ts).
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import { fatal, isFailure } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Store, StoreWrite } from '../../core/ports/store.ts';
import { parseJobName } from '../../core/stored/job-keys.ts';
import { tables, tenantJobName } from '../../core/stored/names.ts';
import { createScheduleRowId, dynamicRowKey } from '../../core/stored/schedule-keys.ts';
import { formatIssues, runSchema } from '../../core/values/schema.ts';
import { getDefinition, type JobDefinition } from '../definition/job-definition.ts';
import { chooseTenant } from '../definition/tenant-settings.ts';
import { findTenantSources, type TenantSources } from '../definition/tenant-sources.ts';
import { type Engine, tryWrites } from '../engine/engine.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { hasInput, readStoredInput } from '../engine/stored-input.ts';
import { incarnationIs } from '../fencing.ts';
import type { Job } from '../job.ts';
import type { JobRow } from '../row/job-row.ts';
import { buildTenantFields, readTenantRow } from '../row/tenant-row.ts';
import { type DynamicRow, isUnchanged } from '../schedules/dynamic-row.ts';

const concurrency = 16;

/** Where an unassigned job gets its tenant from. */
export type TenantSource =
  /** An ancestor has the tenant already. */
  | { readonly kind: 'known'; readonly tenant: string }
  /** The tenant can be computed from the input of the job itself or of an ancestor. */
  | { readonly kind: 'input'; readonly job: JobRow }
  /** The ancestor whose input would tell the tenant has been erased or deleted. */
  | { readonly kind: 'lost' }
  /**
   * An ancestor without the setting has been deleted, so we can't tell whether it had inherited a tenant. The same
   * happens to new jobs that rightly have no tenant, so such a job doesn't stop an erasure, and only `reindex` names it.
   */
  | { readonly kind: 'unknown'; readonly ancestorName: string };

type HasSetting = (jobName: string) => boolean;

/**
 * Returns `undefined` unless the job is unassigned. A job whose own input is gone doesn't count as unassigned.
 *
 * @param hasSetting - says whether the jobs with this name have the setting `tenant`
 */
export async function findTenantSource(
  store: Store,
  job: JobRow,
  hasSetting: HasSetting,
): Promise<TenantSource | undefined> {
  if (job.tenant !== undefined || !hasInput(job)) return undefined;
  return findInFamily(store, job, hasSetting);
}

async function findInFamily(
  store: Store,
  job: JobRow,
  hasSetting: HasSetting,
): Promise<TenantSource | undefined> {
  if (job.tenant !== undefined) return { kind: 'known', tenant: job.tenant };
  if (hasSetting(job.name)) return hasInput(job) ? { kind: 'input', job } : { kind: 'lost' };
  if (job.parent === undefined || job.name === tenantJobName) return undefined;
  const parent = await readWellFormedJob(store, job.parent.id);
  if (parent?.incarnation === job.parent.incarnation)
    return findInFamily(store, parent, hasSetting);
  const ancestorName = parseJobName(job.parent.id);
  return hasSetting(ancestorName) ? { kind: 'lost' } : { kind: 'unknown', ancestorName };
}

/** Gives the unassigned jobs their tenants during one run of `lanekeeper reindex`. */
export class TenantAssignment {
  /** How many jobs and dynamic schedules have got their tenant. */
  count = 0;
  readonly #backend: Backend;
  readonly #engine: Engine;
  /** The jobs that have the setting `tenant`, by their names. */
  readonly #definitions: ReadonlyMap<string, JobDefinition>;
  readonly #sources: TenantSources;
  /** For each type of job, the id of one job that may have had a tenant through a deleted ancestor. */
  readonly #doubtfulJobs = new Map<string, string>();
  readonly #tenants = new Set<string>();
  readonly #problems: string[] = [];

  constructor(backend: Backend, engine: Engine, jobs: readonly Job[]) {
    const withSetting = jobs.map(getDefinition).filter(({ tenant }) => tenant !== undefined);
    this.#backend = backend;
    this.#sources = findTenantSources(jobs);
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
    await this.#save(tenant, buildUpdate(job, buildTenantFields(job.id, tenant), when));
  }

  /** Does nothing unless the schedule's job has the setting `tenant`, and the schedule was saved without it. */
  async assignSchedule(row: DynamicRow): Promise<void> {
    const definition = this.#definitions.get(row.name);
    if (definition === undefined || row.tenant !== undefined) return;
    const tenant = await computeTenant(definition, JSON.parse(row.input)).catch((error) => {
      if (!isFailure(error, 'tenant-invalid')) throw error;
      this.#problems.push(
        `no tenant can be erased while schedule ${JSON.stringify(row.key)} of job "${row.name}" has no tenant, which can't be computed: ${error.message}. Save the schedule with a valid input, or remove it with "lanekeeper schedules remove"`,
      );
      return undefined;
    });
    if (tenant === undefined) return;
    const rowId = createScheduleRowId(row.name, row.key);
    const target = { table: tables.jobs, key: dynamicRowKey(rowId), when: [isUnchanged(row)] };
    await this.#save(tenant, { ...target, kind: 'update', set: buildTenantFields(rowId, tenant) });
  }

  async #save(tenant: string, write: StoreWrite): Promise<void> {
    if (!(await tryWrites(this.#engine, [write]))) return;
    this.count += 1;
    this.#tenants.add(tenant);
  }

  /** Returns what an operator has to resolve. A tenant may have been closed or erased before its jobs had a tenant. */
  async listProblems(): Promise<readonly string[]> {
    const problems = [...this.#problems];
    await forEachConcurrently(this.#tenants, concurrency, async (tenant) => {
      const { status } = (await readTenantRow(this.#engine.store, tenant)) ?? {};
      if (status !== 'closed' && status !== 'erased') return;
      const action = status === 'closed' ? 'close' : 'erase';
      problems.push(
        `tenant ${JSON.stringify(tenant)} has been ${status}, but that missed the jobs that had no tenant then. Once they have their tenant, ${action} it again with "lanekeeper tenants ${action}"`,
      );
    });
    return problems;
  }

  /** Returns what only an operator can judge, because jobs that rightly have no tenant look the same. */
  listWarnings(): readonly string[] {
    return Array.from(
      this.#doubtfulJobs,
      ([name, id]) =>
        `some ${name} jobs, such as ${id}, have no tenant, and the jobs from which they could inherit one are gone. If they hold no tenant's data, you need not do anything. Otherwise an erasure misses that data, so give job "${name}" a setting "tenant" of its own and run this command again, or erase those jobs with "lanekeeper jobs erase"`,
    );
  }

  async #findTenant(job: JobRow): Promise<string | undefined> {
    const hasSetting = (name: string) => this.#definitions.has(name);
    const source = await findTenantSource(this.#engine.store, job, hasSetting);
    if (source === undefined || source.kind === 'known') return source?.tenant;
    if (source.kind === 'unknown') {
      if (Object.hasOwn(this.#sources, source.ancestorName))
        this.#doubtfulJobs.set(job.name, job.id);
      return undefined;
    }
    if (source.kind === 'lost')
      throw fatal(
        'tenant-invalid',
        `the job that started it is gone, so job "${job.name}" needs a setting "tenant" of its own`,
      );
    const definition = this.#definitions.get(source.job.name) as JobDefinition;
    return computeTenant(definition, await readStoredInput(this.#backend.bucket, source.job));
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
