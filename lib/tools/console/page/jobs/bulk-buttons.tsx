import { hasFilter, type JobFilters, retriedStatuses } from '../../../operations/jobs/filters.ts';
import { ActionButton } from '../actions/action-button.tsx';

interface BulkButtonsProps {
  readonly filters: JobFilters<string>;
  /** If this is `undefined`, there is no retry button. */
  readonly retryLabel: string | undefined;
  readonly cancelLabel: string;
  /** Set if the filters are those of the list of jobs on the same page. */
  readonly list?: 'jobs';
}

/** Retries or cancels all jobs that match the filters. It offers only the actions that jobs of that status allow. */
export function BulkButtons({ filters, retryLabel, cancelLabel, list }: BulkButtonsProps) {
  const { name, status, error, since, until, group, tenant } = filters;
  const isFinal = status === 'succeeded' || status === 'cancelled' || status === 'superseded';
  if (isFinal || !hasFilter(filters)) return null;
  // Each filter must be a key, even if it isn't set, because the dialog would otherwise ask for it.
  const request = { name, status, error, since, until, group, tenant };
  const retried = retriedStatuses.find((each) => each === status);
  return (
    <>
      {retryLabel && retried === status && (
        <ActionButton
          operation="jobs/retry"
          list={list}
          label={retryLabel}
          request={{ ...request, status: retried }}
        />
      )}
      <ActionButton operation="jobs/cancel" list={list} label={cancelLabel} request={request} />
    </>
  );
}
