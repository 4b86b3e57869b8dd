// The operations on one job.

import * as v from 'valibot';
import type { JobId } from '../../../core/ids.ts';
import { readJobData } from '../jobs/data.ts';
import { readJob } from '../jobs/details.ts';
import { defineView } from '../operation.ts';

const jobId = v.pipe(
  v.string(),
  v.nonEmpty(),
  v.transform((id) => id as JobId),
);

const job = defineView({
  name: 'job',
  refresh: 'detail',
  fields: { id: jobId, countsAllChildren: v.optional(v.literal('true')) },
  read: (source, { id, countsAllChildren }) =>
    readJob(source, id, { countsAllChildren: countsAllChildren === 'true' }),
});

/** It may return personal data. */
const jobData = defineView({
  name: 'job/data',
  refresh: 'detail',
  fields: { id: jobId },
  read: (source, { id }) => readJobData(source, id),
});

export const jobOperations = [job, jobData] as const;
