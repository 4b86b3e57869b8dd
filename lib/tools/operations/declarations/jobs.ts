// The operations on many jobs. The list and its actions have the same filters.

import * as v from 'valibot';
import { fatal } from '../../../core/failures/failure.ts';
import { readErrorPage, readQueueFailures } from '../failures.ts';
import {
  choiceField,
  filterField,
  flagField,
  periodFields,
  pinPeriod,
  reasonField,
  resolvePeriod,
  textField,
} from '../fields.ts';
import { formatCount, formatNumber } from '../format.ts';
import { applyBulkAction, previewBulkAction } from '../jobs/actions/bulk.ts';
import type { BulkAction, BulkOutcome, SeenJob } from '../jobs/actions/requests.ts';
import { hasFilter, type JobFilters, retriedStatuses, statusFilters } from '../jobs/filters.ts';
import { readJobs } from '../jobs/list.ts';
import { type Call, defineAction, defineList, defineView } from '../operation.ts';
import type { Source } from '../source.ts';
import type { Text } from '../text.ts';
import { seenJob } from './seen-job.ts';

const selector = {
  name: v.optional(textField({ label: 'Job name', help: 'the name of the jobs' })),
  status: v.optional(
    choiceField(statusFilters, {
      label: 'Status',
      placeholder: 'STATUS',
      help: `one of ${statusFilters.join(', ')}`,
    }),
  ),
  error: filterField({
    label: 'Error',
    placeholder: 'ERROR',
    help: 'only the error with this id, such as TypeError.56f223, or all errors with this name, such as TypeError',
  }),
  ...periodFields('failed or last changed'),
  group: filterField({ label: 'Group', placeholder: 'KEY', help: 'only jobs of this group' }),
  tenant: filterField({ label: 'Tenant', placeholder: 'TENANT', help: 'only jobs of this tenant' }),
};

export const jobList = defineList({
  name: 'jobs',
  command: { name: 'jobs list', arguments: ['name'] as const },
  refresh: 'list',
  // An address can hold no number, so the console can't lift the bound on its reads with `limit`.
  fields: { ...selector, limit: v.optional(v.number()) },
  read: (source, input) =>
    readJobs(source, { ...input, ...resolvePeriod(input, source.backend.clock.now()) }),
});

const bulkFields = {
  ...selector,
  reason: reasonField('your reason, which is saved in the job'),
  /** The jobs of the preview. The action changes no others. */
  jobs: v.optional(v.array(seenJob)),
};

export const retryJobs = defineAction({
  name: 'jobs/retry',
  command: { name: 'jobs retry', arguments: ['name'] as const },
  risk: 'always',
  fields: {
    ...bulkFields,
    status: v.optional(
      choiceField(retriedStatuses, {
        label: 'Status',
        placeholder: 'STATUS',
        help: 'failed (the default), or retrying',
      }),
    ),
    includeHandled: flagField({
      label: 'Include children whose parent may have handled their failure',
      help: 'also retry children whose parents have continued',
    }),
  },
  preview: (source, input, call) => previewMany(source, { kind: 'retry', ...input }, call),
  apply: (source, input, call) => applyMany(source, { kind: 'retry', ...input }, call),
});

export const cancelJobs = defineAction({
  name: 'jobs/cancel',
  command: { name: 'jobs cancel', arguments: ['name'] as const },
  risk: 'always',
  fields: bulkFields,
  preview: (source, input, call) => previewMany(source, { kind: 'cancel', ...input }, call),
  apply: (source, input, call) => applyMany(source, { kind: 'cancel', ...input }, call),
});

const failureFields = {
  name: filterField({ label: 'Name', help: 'only this job or queue' }),
  hasMessages: flagField({ label: 'Messages', help: 'include the messages of the errors' }),
};

const errorList = defineList({
  name: 'errors',
  refresh: 'costly',
  fields: {
    ...failureFields,
    ...periodFields('failed, or began to fail,'),
    partition: v.picklist(['failed', 'expected', 'retrying'] as const),
  },
  read: (source, input) =>
    readErrorPage(source, { ...input, ...resolvePeriod(input, source.backend.clock.now()) }),
});

const queueFailures = defineView({
  name: 'failures',
  refresh: 'costly',
  fields: failureFields,
  read: readQueueFailures,
});

export const jobListOperations = [
  jobList,
  retryJobs,
  cancelJobs,
  errorList,
  queueFailures,
] as const;

/** The most rows that the console reads for one action on many jobs. */
const maxConsoleRows = 10_000;

interface BulkInput extends JobFilters<string>, Omit<BulkAction, 'jobs'> {
  readonly jobs?: readonly SeenJob[] | undefined;
}

async function previewMany(source: Source, input: BulkInput, { caller }: Call) {
  if (!hasFilter(input)) throw fatal('usage-wrong', 'choose a filter, such as a status');
  const now = source.backend.clock.now();
  const filters = { ...input, ...resolvePeriod(input, now) };
  const maxRows = caller === 'console' ? maxConsoleRows : undefined;
  const { jobs, ...preview } = await previewBulkAction(source, { ...input, filters }, maxRows);
  const period = pinPeriod(input, now);
  // A script's output often goes into a log, which must not get the errors' messages.
  const isShown = (effect: Text) => caller !== 'script' || !preview.quotes.includes(effect);
  return {
    ...preview,
    effects: preview.effects.filter(isShown),
    pins: { ...period, jobs: [...jobs] },
  };
}

function applyMany(
  source: Source,
  { jobs, ...action }: BulkInput,
  call: Call,
): Promise<BulkOutcome> {
  if (jobs === undefined || (call.caller === 'console' && jobs.length > maxConsoleRows))
    throw fatal('request-invalid', 'the request must have the jobs of its preview');
  return applyBulkAction(source, { ...action, jobs }, (done) =>
    call.onProgress?.(`${formatNumber(done)} of ${formatCount(jobs.length, 'job')}`),
  );
}
