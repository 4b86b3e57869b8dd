// The operations on one job.

import * as v from 'valibot';
import type { JobId } from '../../../core/ids.ts';
import { flagField, jsonField, reasonField, textField } from '../fields.ts';
import { applyOnJob, previewOnJob } from '../jobs/actions/named-job.ts';
import { readJobData } from '../jobs/data.ts';
import { readJob } from '../jobs/details.ts';
import { defineAction, defineView } from '../operation.ts';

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

const jobFields = {
  job: textField({ label: 'Job', help: "the job's name, or its id" }),
  key: v.optional(textField({ label: 'Key', help: "the job's key" })),
};

/** The job's state on the page or in the preview. If that state has changed since, the action does nothing. */
const seen = v.optional(
  v.strictObject({
    generation: v.number(),
    status: v.picklist([
      'queued',
      'running',
      'waiting',
      'succeeded',
      'failed',
      'cancelled',
      'superseded',
    ]),
  }),
);

const reason = reasonField('your reason, which is saved in the job');

export const retryJob = defineAction({
  name: 'job/retry',
  command: { name: 'jobs retry', arguments: ['job', 'key'] },
  fields: {
    ...jobFields,
    seen,
    input: v.optional(
      jsonField({ label: 'Input, as JSON', help: 'a corrected input for one job, or @FILE' }),
    ),
    reuseNotifications: flagField({
      label: 'Reuse notifications for the new input',
      help: "let the job's notifications count for its new --input",
    }),
    from: v.optional(
      textField({
        label: 'Run again from',
        placeholder: 'STEP',
        help: 'run one job again from this saved step or wait',
      }),
    ),
    force: flagField({
      label: 'Force: retry although a plain retry is refused',
      help: 'retry one job although a plain retry is refused',
    }),
    reason,
  },
  preview: (source, input, call) => previewOnJob(source, { kind: 'retry', ...input }, call),
  apply: (source, input) => applyOnJob(source, { kind: 'retry', ...input }),
});

export const cancelJob = defineAction({
  name: 'job/cancel',
  command: { name: 'jobs cancel', arguments: ['job', 'key'] },
  isRisky: true,
  fields: {
    ...jobFields,
    seen,
    force: flagField({
      label: 'Force: cancel the job without waiting for its worker',
      help: 'cancel one running job without waiting for its worker',
    }),
    reason,
  },
  preview: (source, input, call) => previewOnJob(source, { kind: 'cancel', ...input }, call),
  apply: (source, input) => applyOnJob(source, { kind: 'cancel', ...input }),
});

export const jobOperations = [job, jobData, retryJob, cancelJob] as const;
