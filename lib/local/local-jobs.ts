import { fatal } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import type { Clock } from '../core/ports/clock.ts';
import { tenantJobName } from '../core/stored/names.ts';
import { createJobs } from '../jobs/client/client.ts';
import type { JobClient } from '../jobs/definition/client-api.ts';
import { getDefinition } from '../jobs/definition/job-definition.ts';
import type { Job } from '../jobs/job.ts';
import type { LocalParts } from './assemble.ts';
import { findCallingSandbox } from './time/test-clock.ts';
import type { TimeDriver } from './time/time-driver.ts';

/** Creates `local.jobs`. It refuses to submit or schedule a job that no worker would run. */
export function createLocalJobs(parts: LocalParts, driver: TimeDriver | undefined): JobClient {
  const { backend } = parts;
  const jobs = createJobs(backend);
  const { wait, erase } = driver ? createAdvancingClient(backend, driver) : jobs;
  const ifStarted =
    <Rest extends unknown[], Result>(submit: (job: Job, ...rest: Rest) => Promise<Result>) =>
    async (job: Job, ...rest: Rest) => {
      requireStarted(parts, getDefinition(job).name);
      return submit(job, ...rest);
    };
  return {
    ...jobs,
    submit: ifStarted(jobs.submit<Job>),
    submitMany: ifStarted(jobs.submitMany<Job>),
    schedule: ifStarted(jobs.schedule<Job>),
    wait,
    erase,
  } as JobClient;
}

/** @throws Failure `job-unknown` */
export function requireStarted({ topology }: LocalParts, name: string): void {
  if (Object.hasOwn(topology.deployedJobs, name)) return;
  const advice =
    name === tenantJobName
      ? 'Give one of your jobs the setting "tenant"'
      : 'Add it to the jobs of startLocal';
  throw fatal('job-unknown', `job "${name}" was not started. ${advice}`);
}

/**
 * Creates a client for the methods that poll, such as `wait`. If the test called one and it slept on the manual clock,
 * nothing would wake it. So this client advances the clock instead of sleeping, unless a worker is the caller.
 */
function createAdvancingClient(backend: Backend, driver: TimeDriver): JobClient {
  const sleep: Clock['sleep'] = (duration) =>
    findCallingSandbox() ? backend.clock.sleep(duration) : driver.advance(duration);
  return createJobs({ ...backend, clock: { ...backend.clock, sleep } });
}
