// The commands `lanekeeper tenants show`, `tenants close`, `tenants erase` and `tenants reopen`.

import { formatCommand } from '../operations/action.ts';
import {
  closeTenant,
  eraseTenant,
  reopenTenant,
  tenantView,
} from '../operations/declarations/tenants.ts';
import { formatDistance, formatNumber } from '../operations/format.ts';
import type { Source } from '../operations/source.ts';
import {
  type ActionSummary,
  listNotErased,
  type TenantDetails,
} from '../operations/tenants/tenant.ts';
import { formatText, joinSentences } from '../operations/text.ts';
import type { Arguments } from './command.ts';
import { riskyActionOptions } from './confirm.ts';
import { actionOptions, connect, type Deployment, deploymentOptions } from './deployment.ts';
import { formatFacts, formatFields, formatTable, joinParagraphs, wrapText } from './format.ts';
import { formatHints, type Hint } from './hints.ts';
import { toJobJson } from './jobs/list.ts';
import { createCall, defineOperationCommand } from './operation-command.ts';
import { runAction, runSafeAction } from './run-action.ts';

const tenantArgument: Arguments = {
  usage: 'TENANT',
  help: 'the tenant, as the setting "tenant" of your jobs returns it',
  min: 1,
  max: 1,
};

export const tenantsShow = defineOperationCommand({
  operations: [tenantView] as const,
  arguments: tenantArgument,
  options: deploymentOptions,
  notes: `A tenant that was never closed is open, even if it has no jobs. An erasure
counts the remaining jobs every hour.`,
  examples: ['shop-7'] as const,
  async run(shell, { options, toRequest }) {
    const request = toRequest(tenantView);
    const deployment = await connect(shell, options);
    const details = await tenantView.read(deployment.source, request, createCall(shell));
    const { tenant, status, cancelled, remaining, sentence, advice, notErased } = details;
    const toJson = (job: ActionSummary) => ({ action: job.action, ...toJobJson(job) });
    const json = {
      tenant,
      status,
      cancelled,
      remaining,
      notErased,
      isBlocked: details.blocker !== undefined,
      message: formatText(joinSentences(sentence, ...advice)),
      pending: details.pending.map(toJson),
      recent: details.recent.map(toJson),
    };
    deployment.printResult(json, formatTenant(deployment, details));
    return 'succeeded';
  },
});

export const tenantsClose = defineOperationCommand({
  operations: [closeTenant] as const,
  arguments: tenantArgument,
  options: riskyActionOptions,
  notes: `The command shows what it will do, and asks first. It only submits the action,
so follow its progress with "lanekeeper tenants show TENANT".`,
  examples: ['shop-7'] as const,
  async run(shell, { options, toRequest }) {
    const subject = toRequest(closeTenant);
    return runAction(await connect(shell, options), closeTenant, subject, { ...options, subject });
  },
});

export const tenantsErase = defineOperationCommand({
  operations: [eraseTenant] as const,
  arguments: tenantArgument,
  options: riskyActionOptions,
  notes: `An erasure can't be undone, and takes one to two days. The command shows what it
will do, and asks first. It only submits the action, so follow its progress with
"lanekeeper tenants show TENANT".

If the tenant's last erasure has failed, the command retries that erasure.`,
  examples: ['shop-7'] as const,
  async run(shell, { options, toRequest }) {
    const subject = toRequest(eraseTenant);
    const deployment = await connect(shell, options);
    const { source, columns } = deployment;
    const notErased = listNotErased(source);
    // Every result, even that of a dry run, ends with the places that the operator has to clear.
    const printResult: Deployment['printResult'] = (json, lines) =>
      deployment.printResult(
        { ...json, notErased },
        joinParagraphs([lines, formatNotErased(notErased, columns)]),
      );
    return runAction({ ...deployment, printResult }, eraseTenant, subject, { ...options, subject });
  },
});

export const tenantsReopen = defineOperationCommand({
  operations: [reopenTenant] as const,
  arguments: tenantArgument,
  options: actionOptions,
  notes: `A tenant's actions run in order, so the tenant stays closed until an earlier
erasure has ended. Its cancelled and erased jobs don't come back.`,
  examples: ['shop-7'] as const,
  async run(shell, { options, toRequest }) {
    const subject = toRequest(reopenTenant);
    const deployment = await connect(shell, options);
    return runSafeAction(deployment, reopenTenant, subject, { ...options, subject });
  },
});

function formatTenant({ source, columns }: Deployment, details: TenantDetails): readonly string[] {
  const { tenant, status, jobCount, scheduleCount, cancelled, remaining, pending, recent } =
    details;
  const now = source.backend.clock.now();
  const fields = {
    tenant,
    status,
    stored: scheduleCount ? `${jobCount} and ${scheduleCount}` : jobCount,
    cancelled: status === 'open' ? undefined : formatNumber(cancelled),
    remaining: remaining === undefined ? undefined : formatNumber(remaining),
  };
  const actions = [...recent.toReversed(), ...pending].map((job) => ({
    action: job.action,
    key: job.key,
    status: job.status,
    submitted: formatDistance(job.submittedAt, now),
    'what is happening': job.activity,
  }));
  return joinParagraphs([
    [...wrapText(details.sentence, columns), ...formatFacts(details.advice, columns)],
    formatFields(Object.entries(fields), columns),
    [...formatTable(actions, columns), ...(details.hasMorePending ? ['more actions wait'] : [])],
    formatNotErased(details.notErased, columns),
    formatHints(suggestCommands(source, details), columns),
  ]);
}

function formatNotErased(places: readonly string[], columns: number | undefined) {
  if (places.length === 0) return [];
  const facts = places.map((place) => [place]);
  return ["An erasure doesn't reach these places:", ...formatFacts(facts, columns)];
}

function suggestCommands(source: Source, details: TenantDetails): readonly Hint[] {
  const { tenant, blocker, scheduleCount } = details;
  if (blocker === undefined)
    return (scheduleCount ? ['jobs', 'schedules'] : ['jobs']).map((subject) => ({
      text: `To list the tenant's ${subject}:`,
      command: formatCommand(source, `${subject} list`, [], { tenant }),
    }));
  const { action, name, key } = blocker.job;
  const retry =
    action === 'erase'
      ? formatCommand(source, 'tenants erase', [tenant])
      : formatCommand(source, 'jobs retry', [name, key]);
  return [
    { text: 'To see the failed action:', command: formatCommand(source, 'jobs show', [name, key]) },
    { text: 'To retry it after you have removed the cause:', command: retry },
  ];
}
