/*
 * With `--endpoint`, `lanekeeper dev` keeps its tables, bucket and queues in an AWS emulator such as LocalStack,
 * instead of in its own memory. Their data then survives a restart of `dev`.
 *
 * `dev` calls `deploy` when it loads the user's config, with a *plan* that lists the resources which the config needs.
 * `deploy` creates the missing resources in the emulator, and returns the clients and variables for using them.
 */

import { formatDeployedJobs } from '../../../aws/deployed-jobs.ts';
import { onAws } from '../../../aws/on-aws.ts';
import { createReceiverClient, openReceiver } from '../../../aws/sqs/receiver.ts';
import type { Backend } from '../../../core/ports/backend.ts';
import type { QueueAdmin } from '../../../core/ports/queue-admin.ts';
import { tables, targets } from '../../../core/stored/names.ts';
import { formatCatalogJobs } from '../../../plan/deployed-catalog.ts';
import { formatEnvironment } from '../../../plan/environment.ts';
import type { Topology } from '../../../plan/topology.ts';
import { SqsQueueAdmin } from '../../operations/aws/queue-admin.ts';
import type { DevEvent } from '../events.ts';
import { Reporter } from '../reporter.ts';
import type { Deployment, Services } from '../services.ts';
import { createResources } from './create-resources.ts';
import { pollStream } from './stream-poller.ts';
import { StreamSource } from './stream-source.ts';

interface EmulatorSettings {
  /** The URL of the emulator. */
  readonly endpoint: string;
  /** The prefix of the names of all resources. */
  readonly prefix: string;
  /** Receives the events for `dev` to print. @default the events are dropped */
  readonly emit?: (event: DevEvent) => void;
}

export function createEmulatorServices(settings: EmulatorSettings): Services {
  const admin = new SqsQueueAdmin({ endpoint: settings.endpoint });
  return {
    environment: { AWS_ENDPOINT_URL: settings.endpoint },
    deploy: (plan) => deploy(settings, admin, plan),
  };
}

async function deploy(
  settings: EmulatorSettings,
  admin: QueueAdmin,
  plan: Topology,
): Promise<Deployment> {
  const { endpoint, prefix, emit = () => {} } = settings;
  const resources = await createResources({ ...plan, endpoint, prefix });
  const { queues, ...names } = resources;
  const jobs = formatDeployedJobs(plan.deployedJobs);
  // The reporter turns the telemetry of lanekeeper's built-in functions into events for `dev` to print. They all share
  // this backend, so they are all reported under one name. The timer is the function that wakes waiting jobs.
  const { observe } = new Reporter({ name: 'timer', getStore: () => backend.store, emit });
  const backend: Backend = onAws({ ...names, jobs, endpoint, observe });
  return {
    resources,
    environment: {
      AWS_ENDPOINT_URL: endpoint,
      ...formatEnvironment({ ...names, jobs, catalog: formatCatalogJobs(plan.catalog) }),
    },
    backend,
    queues: admin,
    // Polls the DynamoDB stream of the jobs table, as Lambda would in a deployment.
    readStream(reader) {
      const source = new StreamSource(endpoint, names.tables[tables.jobs] ?? '');
      return pollStream({ ...reader, source });
    },
    // Opens the queue whose delayed messages tell the timer that a job's short wait has ended.
    openWakeUps: () =>
      openReceiver(createReceiverClient({ endpoint }), queues[targets.wakeUps]?.url ?? ''),
  };
}
