import type { BulkSelection } from '../../../operations/jobs/actions/requests.ts';
import type { JobFilters } from '../../../operations/jobs/actions/select.ts';
import { type Action, createYesOrNoField, type Values } from '../old/action.ts';
import { ActionButton } from '../old/action-button.tsx';
import { postOld } from '../old/api.ts';

interface BulkButtonsProps {
  readonly filters: JobFilters;
  /** If this is `undefined`, there is no retry button. */
  readonly retryLabel: string | undefined;
  readonly cancelLabel: string;
}

/** Retries or cancels all jobs that match the filters. */
export function BulkButtons({ filters, retryLabel, cancelLabel }: BulkButtonsProps) {
  const create = (kind: BulkSelection['kind']) => () => createBulkAction({ kind, filters });
  return (
    <>
      {retryLabel && (
        <ActionButton label={retryLabel} alwaysOpensDialog createAction={create('retry')} />
      )}
      <ActionButton label={cancelLabel} alwaysOpensDialog createAction={create('cancel')} />
    </>
  );
}

/** Each preview is read once, so the action changes only the jobs that the dialog has counted. */
async function createBulkAction(selection: BulkSelection): Promise<Action> {
  const readPreview = (includeHandled: boolean) =>
    postOld('previews/jobs', { ...selection, includeHandled });
  const usual = await readPreview(false);
  const withHandled = usual.omitsHandled ? await readPreview(true) : usual;
  const includesHandled = (values: Values) => values['includeHandled'] === 'yes';
  const getPreview = (values: Values) => (includesHandled(values) ? withHandled : usual);
  const label = 'Include children whose parent may have handled their failure';
  return {
    label: usual.title,
    takesReason: true,
    fields: usual.omitsHandled ? [createYesOrNoField('includeHandled', label)] : [],
    preview: async (values) => getPreview(values),
    apply(values, reason) {
      const { jobs } = getPreview(values);
      const json = { kind: selection.kind, jobs, reason, includeHandled: includesHandled(values) };
      return postOld('actions/jobs', json);
    },
  };
}
