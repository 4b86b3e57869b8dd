import { permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import type { Backend } from '../ports/backend.ts';
import type { Job } from './define-job.ts';
import type { Engine } from './engine.ts';
import { getDefinition } from './get-definition.ts';
import { checkInput } from './job-request.ts';
import { readJobRow } from './job-row.ts';
import {
  type ChangeResult,
  changeJob,
  type OperatorAction,
  previewChange,
} from './operator-actions.ts';
import { storeInput } from './stored-input.ts';

/** A checked request to run a failed job again with another input. `action` is only good for a preview. */
interface Correction {
  readonly id: JobId;
  readonly json: string;
  readonly action: OperatorAction;
}

/**
 * Checks the input as a submission would, and writes nothing.
 *
 * @throws Failure `input-invalid`, `input-too-large`, or `job-key-conflict` if it belongs to another group or limit
 */
export async function prepareCorrection(
  { store }: Backend,
  kind: Job,
  id: JobId,
  { input, reason }: { readonly input: unknown; readonly reason: string | undefined },
): Promise<Correction> {
  const definition = getDefinition(kind);
  const { json, value } = await checkInput(definition, input);
  const job = await readJobRow(store, id);
  if (job?.group && definition.group)
    requireSameKey(id, 'group', job.groupId, definition.group.key(value));
  if (job?.limit?.key && definition.limit?.key)
    requireSameKey(id, 'limit', job.limit.key, definition.limit.key(value));
  return { id, json, action: { kind: 'retry', force: false, reason, correction: { input: json } } };
}

function requireSameKey(id: JobId, line: string, key: string, newKey: string): void {
  if (key === newKey) return;
  throw permanent(
    'job-key-conflict',
    `the corrected input belongs to the ${line} ${JSON.stringify(newKey)}, but job ${id} can't leave ${JSON.stringify(key)}. Submit it with a new key`,
  );
}

/** Replaces the input of a failed job and lets it run again, in one write. */
export async function applyCorrection(
  { backend, engine }: { readonly backend: Backend; readonly engine: Engine },
  { id, json, action }: Correction,
): Promise<ChangeResult> {
  // A large input is uploaded only if the job will use it.
  const { kind, job } = await previewChange(backend, id, action);
  if (kind !== 'changed' || job === undefined) return { kind, job };
  const correction = await storeInput(backend, job, json, undefined);
  return changeJob(engine, id, { kind: 'retry', force: false, reason: action.reason, correction });
}
