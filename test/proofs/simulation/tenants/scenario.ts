/*
 * The scenario of `npm run simulate -- faults --scenario tenants`, in which every run closes or erases a tenant. It is
 * separate from the mixed scenario for the same reason as the scenario `debounce`.
 */

import { assertNever } from '../../../../lib/core/assert-never.ts';
import { tables } from '../../../../lib/core/stored/names.ts';
import { tenantRowKey } from '../../../../lib/core/stored/tenant-keys.ts';
import { hours, tenantAction } from '../../../../lib/index.ts';
import type {
  Scenario,
  ScenarioInstance,
  SimulatedEnvironment,
} from '../../../../lib/local/simulation/plan.ts';
import { allFaults } from '../../../../lib/local/simulation/simulate.ts';
import { enforceRoles, planRoles } from '../../../project/aws-rules/planned-roles.ts';
import { formatAction, PendingActions } from '../scenario/pending-actions.ts';
import { groupReason, inspectTenants } from './inspector.ts';
import { jobs, tenants, toGroupKey } from './jobs.ts';
import { type Action, generateWorkload, type Submission } from './workloads.ts';

export const tenantScenario: Scenario<Action> = {
  getSettings(actions) {
    const usesContainers = actions.some(({ kind }) => kind === 'use-containers');
    return { jobs: Object.values(jobs), runOn: usesContainers ? 'container' : 'lambda' };
  },
  faults: allFaults,
  hasClientFaults: true,
  generate: generateWorkload,
  formatAction,
  start: (local) => new TenantRun(local),
  inspect: inspectTenants,
  watchCalls: (config, fail) => enforceRoles(planRoles(config), fail),
};

/** An erasure gives up after three days. */
const maxErasureHours = 80;

class TenantRun implements ScenarioInstance<Action> {
  readonly #local: SimulatedEnvironment;
  readonly #pending: PendingActions;

  constructor(local: SimulatedEnvironment) {
    this.#local = local;
    this.#pending = new PendingActions(local);
  }

  async perform(action: Action): Promise<void> {
    if (action.kind === 'await-erasure') await this.#awaitErasure();
    this.#pending.track(this.#execute(action));
    await this.#local.clock.advance(action.wait);
  }

  cleanUp(): Promise<void> {
    return this.#pending.finish();
  }

  /** Checks the result as a user sees it. */
  async check(): Promise<void> {
    // A fault that hasn't triggered yet can still delay these reads.
    for (const tenant of tenants) this.#pending.track(this.#checkTenant(tenant));
    await this.#pending.finish();
  }

  async #checkTenant(tenant: string): Promise<void> {
    const client = this.#local.jobs;
    const { status } = await client.getTenant(tenant);
    if (status === 'closing' || status === 'erasing')
      throw new Error(`tenant ${tenant} is still ${status}`);
    for await (const view of client.list(Object.values(jobs), { tenant })) {
      if (view.tenant !== tenant) throw new Error(`the list of ${tenant} has job ${view.id}`);
      if (status === 'erased') throw new Error(`the erased tenant ${tenant} has job ${view.id}`);
    }
  }

  async #awaitErasure(): Promise<void> {
    const isErasing = (tenant: string) => this.#readTenant(tenant)?.['status'] === 'erasing';
    for (let waited = 0; waited < maxErasureHours && tenants.some(isErasing); waited++)
      await this.#local.clock.advance(hours(1));
  }

  async #execute(action: Action): Promise<unknown> {
    const client = this.#local.jobs;
    switch (action.kind) {
      case 'submit':
        return this.#submit(action);
      case 'act': {
        const input = { tenant: action.tenant, action: action.action };
        return client.submit(tenantAction, { key: action.key, input });
      }
      case 'retry':
        return client.retry(jobs.order, action.key);
      case 'notify': {
        const notification = { name: 'approval', id: '1', data: action.key } as const;
        return client.notify(jobs.plain, action.key, notification);
      }
      case 'cancel-group':
        return client.cancelGroup(jobs.order, toGroupKey(action), { reason: groupReason });
      case 'campaign':
        return client.submit(jobs.campaign, { key: action.key, input: {} });
      case 'use-containers':
      case 'await-erasure':
        return;
      default:
        return assertNever(action);
    }
  }

  /** A submission must be refused if its tenant is closed from its start to its end. */
  async #submit({ job, key, count, tenant, number, behaviour, isLarge }: Submission) {
    const padding = isLarge ? { padding: tenant.repeat(2_000) } : {};
    const requests = Array.from({ length: count }, (_, index) => ({
      key: `${key}/${index}`,
      input: { tenant, number, behaviour: index === 0 ? behaviour : 'complete', ...padding },
    }));
    const closedAt = this.#readTenant(tenant)?.['closedAt'];
    const [first] = requests;
    if (first && count === 1) await this.#local.jobs.submit(jobs[job], first);
    else await this.#local.jobs.submitMany(jobs[job], requests);
    if (closedAt !== undefined && closedAt === this.#readTenant(tenant)?.['closedAt'])
      throw new Error(`${key} was accepted, although its tenant was closed`);
  }

  #readTenant(tenant: string) {
    return this.#local.row(tables.jobs, tenantRowKey(tenant));
  }
}
