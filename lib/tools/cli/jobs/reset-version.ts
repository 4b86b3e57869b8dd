import { isDebounced, readDebounceRow } from '../../../jobs/debounce/debounce-row.ts';
import { runJobAction } from '../actions.ts';
import { defineCommand } from '../command.ts';
import { riskyActionOptions } from '../confirm.ts';
import { connect } from '../deployment.ts';
import { findJob, jobArguments } from './arguments.ts';

/** The command `lanekeeper jobs reset-version`, which makes a debounce key forget its highest version. */
export const jobsResetVersion = defineCommand({
  arguments: {
    ...jobArguments,
    help: 'the name and the job key of any job with that debounce key, or its id',
  },
  options: riskyActionOptions,
  notes: `A debounce key remembers its highest version, and every job with a lower version
is superseded. Use this command if that version is wrong, for example because a
bug has sent a timestamp in place of a counter. It shows what it will do, and
asks first.

The key's next job then counts as the newest, whatever its version is, so an old
update that arrives late could run too. Superseded jobs don't come back, so
submit the current version under a new job key afterwards.`,
  examples: ['index-product p7:41'] as const,
  async run(shell, options, args) {
    const deployment = await connect(shell, options);
    const { source } = deployment;
    const job = await findJob(source, args);
    // The operator agrees to forget this version, and not one that arrives while they are reading the preview.
    const row = isDebounced(job) ? await readDebounceRow(source.backend.store, job) : undefined;
    const action = { kind: 'reset-version', job: { id: job.id }, version: row?.version } as const;
    return runJobAction(deployment, job, action, { ...options, isRisky: true });
  },
});
