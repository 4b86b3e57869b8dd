import type { JobId } from '../core/ids.ts';
import { tryParseJson } from '../core/json.ts';
import { tables } from '../core/resources.ts';
import { createEngine } from '../jobs/early-send.ts';
import { getDefinition } from '../jobs/get-definition.ts';
import { jobRowKey } from '../jobs/job-row.ts';
import { parseJobRowOrThrow } from '../jobs/malformed-rows.ts';
import type { NotifyResult } from '../jobs/steps/api.ts';
import {
  decideNotification,
  type Notification,
  notifyJob,
  prepareNotification,
} from '../jobs/steps/notifications.ts';
import type { Backend } from '../ports/backend.ts';
import { defineCommand, dryRunOption } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { jobArguments, parseJobArguments } from './jobs-show.ts';
import { configOption, getJobName, loadJob } from './jobs-submit.ts';

export const jobsNotify = defineCommand({
  arguments: jobArguments,
  options: {
    name: { type: 'string', value: 'NAME', help: "required; the notification's name" },
    id: { type: 'string', value: 'ID', help: 'required; a job accepts each id once' },
    data: { type: 'string', value: 'JSON', default: 'null', help: "the notification's data" },
    config: configOption,
    'dry-run': dryRunOption,
    ...deploymentOptions,
  },
  notes:
    "A notification can't be taken back, so it is first checked against the job's schema in the config.",
  async run(shell, options, args) {
    const id = parseJobArguments(args);
    const request = parseRequest(options);
    const { backend, printResult } = await connect(shell, options);
    const definition = getDefinition(await loadJob(shell, getJobName(id), options.config));
    const notification = await prepareNotification(definition, request);

    const { kind } = options['dry-run']
      ? await previewNotification(backend, id, notification)
      : await notifyJob(createEngine(backend), id, notification);
    if (options['dry-run'])
      printResult({ id, would: kind }, [`${id} would answer: ${descriptions[kind]}`]);
    else printResult({ id, kind }, [`${id}: ${descriptions[kind]}`]);
    return kind === 'accepted' || kind === 'duplicate' ? 'succeeded' : 'failed';
  },
});

const descriptions: Readonly<Record<NotifyResult['kind'], string>> = {
  accepted: 'notification accepted',
  duplicate: 'the job already has a notification with this id, whose data stays',
  ended: 'the job has already ended',
  missing: 'there is no such job. Find jobs with "lanekeeper jobs list NAME"',
};

function parseRequest({ name, id, data: json }: { name?: string; id?: string; data: string }) {
  if (name === undefined || id === undefined)
    throw usageError('--name NAME and --id ID are required');
  const data = tryParseJson(json);
  if (data !== undefined) return { name, id, data };
  throw usageError(`--data must be JSON such as '{"approved":true}', got ${json}`);
}

async function previewNotification(
  { store, clock }: Backend,
  id: JobId,
  notification: Notification,
): Promise<NotifyResult> {
  const row = await store.read(tables.jobs, jobRowKey(id));
  const job = row && parseJobRowOrThrow(row);
  return { kind: decideNotification(job, notification, clock.now()).result };
}
