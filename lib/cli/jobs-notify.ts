import { parseForeignJson, tryParseJson } from '../core/json.ts';
import { defineCommand, dryRunOption } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { runJobAction } from './jobs-change.ts';
import { jobArguments, parseJobArguments } from './jobs-show.ts';
import { addChecks, configOption } from './jobs-submit.ts';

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
    const job = { id: parseJobArguments(args) };
    const action = { kind: 'notify', job, ...parseRequest(options) } as const;
    const deployment = await addChecks(await connect(shell, options), options.config);
    return runJobAction(deployment, action, options['dry-run']);
  },
});

function parseRequest({ name, id, data: json }: { name?: string; id?: string; data: string }) {
  if (name === undefined || id === undefined)
    throw usageError('--name NAME and --id ID are required');
  const data = tryParseJson(json, parseForeignJson);
  if (data !== undefined) return { name, id, data };
  throw usageError(`--data must be JSON such as '{"approved":true}', got ${json}`);
}
