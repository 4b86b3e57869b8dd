import { resetVersion } from '../../operations/declarations/job.ts';
import { riskyActionOptions } from '../confirm.ts';
import { connect } from '../deployment.ts';
import { defineOperationCommand } from '../operation-command.ts';
import { jobArguments } from './arguments.ts';
import { runJobAction } from './run-job-action.ts';

/** The command `lanekeeper jobs reset-version`, which makes a debounce key forget its highest version. */
export const jobsResetVersion = defineOperationCommand({
  operations: [resetVersion] as const,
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
  async run(shell, { options, toRequest }) {
    const request = toRequest(resetVersion);
    return runJobAction(await connect(shell, options), resetVersion, request, options);
  },
});
