import * as v from 'valibot';
import type { JobId } from '../../../core/ids.ts';
import { statuses } from '../../../jobs/client/list.ts';
import { isJobId } from '../jobs/rows.ts';

/** A job's state on the page or in the preview. If that state has changed since, an action does nothing. */
export const seenState = v.strictObject({ generation: v.number(), status: v.picklist(statuses) });

export const seenJob = v.strictObject({
  id: v.custom<JobId>((id) => typeof id === 'string' && isJobId(id)),
  ...seenState.entries,
});
