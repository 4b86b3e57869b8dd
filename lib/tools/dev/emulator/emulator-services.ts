import { formatDeployedJobs } from '../../../aws/deployed-jobs.ts';
import { onAws } from '../../../aws/on-aws.ts';
import { createReceiverClient, openReceiver } from '../../../aws/sqs/receiver.ts';
import type { Backend } from '../../../core/ports/backend.ts';
import type { QueueAdmin } from '../../../core/ports/queue-admin.ts';
import { tables, targets } from '../../../core/resources/resources.ts';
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
  /** Receives what the built-in functions report. @default nobody does */
  readonly emit?: (event: DevEvent) => void;
}

/** The services of `lanekeeper dev --endpoint`. Their data outlives `dev`. */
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
    readStream(reader) {
      const source = new StreamSource(endpoint, names.tables[tables.jobs] ?? '');
      return pollStream({ ...reader, source });
    },
    openWakeUps: () =>
      openReceiver(createReceiverClient({ endpoint }), queues[targets.wakeUps]?.url ?? ''),
  };
}
