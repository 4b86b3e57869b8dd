// The operations on one job.

import * as v from 'valibot';
import type { JobId } from '../../../core/ids.ts';
import {
  choiceField,
  filterField,
  flagField,
  jsonField,
  reasonField,
  textField,
} from '../fields.ts';
import { applyJobAction } from '../jobs/actions/actions.ts';
import { applyErasure, previewErasure } from '../jobs/actions/erase.ts';
import { applyOnJob, previewOnJob, previewReset } from '../jobs/actions/named-job.ts';
import { previewJobAction } from '../jobs/actions/preview.ts';
import { childOutcomes, listChildren } from '../jobs/child-list.ts';
import { readJobData } from '../jobs/data.ts';
import { readJob } from '../jobs/details.ts';
import { defineAction, defineList, defineView } from '../operation.ts';
import { joinSentences, link } from '../text.ts';
import { seenState } from './seen-job.ts';

const jobId = v.pipe(
  textField({ label: 'Job', help: "the job's id" }),
  v.transform((id) => id as JobId),
);

export const jobView = defineView({
  name: 'job',
  command: { name: 'jobs show', arguments: ['id'] as const },
  refresh: 'detail',
  fields: { id: jobId, countsAllChildren: v.optional(v.literal('true')) },
  read: (source, { id, countsAllChildren }) =>
    readJob(source, id, { countsAllChildren: countsAllChildren === 'true' }),
});

/** It may return personal data. */
export const jobData = defineView({
  name: 'job/data',
  command: { name: 'jobs show --data', arguments: ['id'] as const },
  refresh: 'detail',
  fields: { id: jobId },
  read: (source, { id }) => readJobData(source, id),
});

const children = defineList({
  name: 'job/children',
  refresh: 'list',
  fields: {
    id: jobId,
    step: filterField({ label: 'Step', help: 'only the children of this step' }),
    outcome: v.optional(
      choiceField(childOutcomes, { label: 'Outcome', help: 'only the children with this outcome' }),
    ),
  },
  read: listChildren,
});

export const submitJob = defineAction({
  name: 'job/submit',
  command: { name: 'jobs submit', arguments: ['name', 'key'] as const },
  fields: {
    name: textField({ label: 'Job', help: "the job's name" }),
    key: textField({ label: 'Key', help: 'your id for the job' }),
    input: v.optional(jsonField({ label: 'Input, as JSON', help: 'the input, or @FILE' }), '{}'),
  },
  preview: (source, input) => previewJobAction(source, { kind: 'submit', ...input }),
  async apply(source, input, { caller }) {
    const outcome = await applyJobAction(source, { kind: 'submit', ...input });
    const open = caller === 'console' && [link('Open the job', { kind: 'job', id: outcome.id })];
    return { ...outcome, message: joinSentences(outcome.message, open) };
  },
});

const jobFields = {
  job: textField({ label: 'Job', help: "the job's name, or its id" }),
  key: v.optional(textField({ label: 'Key', help: "the job's key" })),
};

const seen = v.optional(seenState);

const reasonHelp = 'your reason, which is saved in the job';
const reason = reasonField(reasonHelp);

export const notifyJob = defineAction({
  name: 'job/notify',
  command: { name: 'jobs notify', arguments: ['job', 'key'] as const },
  fields: {
    ...jobFields,
    seen,
    name: textField({
      label: 'Notification',
      placeholder: 'NAME',
      help: "the notification's name",
    }),
    id: textField({ label: 'Id', placeholder: 'ID', help: 'a job accepts each id once' }),
    data: v.optional(jsonField({ label: 'Data, as JSON', help: 'the data, or @FILE' }), 'null'),
  },
  preview: (source, input, call) => previewOnJob(source, { kind: 'notify', ...input }, call),
  apply: (source, input) => applyOnJob(source, { kind: 'notify', ...input }),
});

export const retryJob = defineAction({
  name: 'job/retry',
  command: { name: 'jobs retry', arguments: ['job', 'key'] as const },
  risk: 'sometimes',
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
  command: { name: 'jobs cancel', arguments: ['job', 'key'] as const },
  risk: 'always',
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

export const eraseJob = defineAction({
  name: 'job/erase',
  command: { name: 'jobs erase', arguments: ['job', 'key'] as const },
  risk: 'always',
  fields: { ...jobFields, seen, reason: textField({ label: 'Reason', help: reasonHelp }) },
  preview: previewErasure,
  apply: applyErasure,
});

export const resetVersion = defineAction({
  name: 'job/reset-version',
  command: { name: 'jobs reset-version', arguments: ['job', 'key'] as const },
  risk: 'always',
  // `version` is the one on the page or in the preview. If the key remembers another one, the action does nothing.
  fields: { ...jobFields, version: v.optional(v.number()) },
  preview: previewReset,
  apply: (source, { version, ...job }) =>
    applyOnJob(source, { kind: 'reset-version', version, ...job }),
});

const skipWait = defineAction({
  name: 'job/skip',
  fields: { ...jobFields, seen },
  preview: (source, input, call) => previewOnJob(source, { kind: 'skip', ...input }, call),
  apply: (source, input) => applyOnJob(source, { kind: 'skip', ...input }),
});

export const jobOperations = [
  jobView,
  jobData,
  children,
  submitJob,
  notifyJob,
  retryJob,
  cancelJob,
  eraseJob,
  resetVersion,
  skipWait,
] as const;
