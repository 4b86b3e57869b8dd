import type { InferRequestType } from 'hono/client';
import { RotateCw } from 'lucide-preact';
import type { BulkPreview } from '../../../operations/jobs/actions/requests.ts';
import type { JobSummary, JobsQuery } from '../../../operations/jobs/views.ts';
import { code, say } from '../../../operations/text.ts';
import type { Action } from '../actions/action.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { api, readBody } from '../api.ts';

type BulkSelection = InferRequestType<typeof api.previews.jobs.$post>['json'];

interface BulkButtonsProps {
  readonly query: JobsQuery;
  readonly selected: readonly JobSummary[];
  onDone(): void;
}

/** Retries or cancels the ticked jobs, or else those of the tab. */
export function BulkButtons({ query, selected, onDone }: BulkButtonsProps) {
  const of = selectJobs(query, selected);
  if (of === undefined) return null;
  const suffix = of.kind === 'filters' ? ' all' : '';
  const create = (kind: BulkSelection['kind']) => () => createBulkAction({ kind, of }, onDone);
  return (
    <>
      {of.kind === 'jobs' && <b>{selected.length} selected</b>}
      {(of.kind === 'jobs' || of.status !== 'active') && (
        <ActionButton
          label={`Retry${suffix}`}
          Icon={RotateCw}
          alwaysOpensDialog
          createAction={create('retry')}
        />
      )}
      <ActionButton label={`Cancel${suffix}`} alwaysOpensDialog createAction={create('cancel')} />
    </>
  );
}

function selectJobs(
  { tab = 'all', name, group, error }: JobsQuery,
  selected: readonly JobSummary[],
): BulkSelection['of'] | undefined {
  if (selected.length > 0)
    return {
      kind: 'jobs',
      jobs: selected.map(({ id, generation, status }) => ({ id, generation, status })),
    };
  return tab === 'all' ? undefined : { kind: 'filters', status: tab, name, group, error };
}

/** The preview is read once, so the action changes exactly the jobs that the user has counted. */
export async function createBulkAction(
  selection: BulkSelection,
  onDone?: () => void,
): Promise<Action> {
  const preview = await readBody(api.previews.jobs.$post({ json: selection }));
  const { kind } = selection;
  return {
    label: preview.title,
    takesReason: true,
    preview: async () => addExamples(preview),
    async apply(_, reason) {
      const outcome = await readBody(
        api.actions.jobs.$post({ json: { kind, jobs: [...preview.jobs], reason } }),
      );
      onDone?.();
      return outcome;
    },
  };
}

function addExamples(preview: BulkPreview): BulkPreview {
  const { examples, jobs, effects } = preview;
  if (examples.length === 0) return preview;
  const keys = examples.flatMap(({ key }) => [' ', code(key)]);
  const start = jobs.length > examples.length ? `The first ${examples.length}:` : 'The jobs:';
  return { ...preview, effects: [...effects, say`${start}${keys}`] };
}
