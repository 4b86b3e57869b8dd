// The methods of the `jobs` client that submit jobs.

import type { TraceContext } from '../../core/cloud-event.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { checkNoMoreArguments } from '../../core/setting-names.ts';
import { instrument } from '../../core/telemetry/instrument.ts';
import { copyArgument } from '../../core/values/copy-argument.ts';
import { getDefinition } from '../definition/job-definition.ts';
import { sendIfQueued } from '../engine/engine.ts';
import type { Job, JobRequest } from '../job.ts';
import { checkRequest, checkRequests } from '../submit/job-request.ts';
import { submitRequest } from '../submit/submit.ts';
import { submitMany } from '../submit/submit-many.ts';
import type { ClientContext } from './client-context.ts';
import { createJobView } from './job-view.ts';
import { requireNoTransaction } from './open-transaction.ts';
import { SubmissionOrder } from './submission-order.ts';

export function createSubmitMethods({ backend, getEngine }: ClientContext) {
  const order = new SubmissionOrder();
  return {
    async submit(job: Job, request: JobRequest<unknown>, ...rest: unknown[]) {
      checkNoMoreArguments('jobs.submit', rest);
      requireNoTransaction('jobs.submit');
      const engine = getEngine(job);
      return traceSubmission(backend, job, async (trace) => {
        const definition = getDefinition(job);
        const validation = checkRequest(definition, request);
        const result = await order.run(definition.group?.name, validation, (checked) =>
          submitRequest({ backend, engine }, checked, trace),
        );
        const created = result.kind === 'created';
        if (created) await sendIfQueued(engine, result.job);
        return { ...createJobView(backend, result.job), created };
      });
    },
    async submitMany(job: Job, requests: readonly JobRequest<unknown>[], ...rest: unknown[]) {
      checkNoMoreArguments('jobs.submitMany', rest);
      requireNoTransaction('jobs.submitMany');
      const engine = getEngine(job);
      // We check the requests one after another, and the caller may reuse its objects in the meantime.
      const copies = copyArgument(requests);
      return traceSubmission(backend, job, async (trace) => {
        const definition = getDefinition(job);
        const validation = checkRequests(definition, copies);
        const created = await order.run(definition.group?.name, validation, (checked) =>
          submitMany({ backend, engine }, checked, trace),
        );
        return { created };
      });
    },
  };
}

/** Runs a submission in a span, so that the job's message carries the caller's trace. */
function traceSubmission<T>(
  { observe }: Backend,
  { name }: Job,
  submit: (trace?: TraceContext) => Promise<T>,
): Promise<T> {
  return instrument(observe, () => ({ kind: 'submission', job: name }), submit);
}
