// An app with one large tenant, which is closed and erased, and small tenants that share its queue and its limit.

import { type Duration, days, defineJob, hours, minutes, seconds } from 'lanekeeper';
import * as v from 'valibot';
import { milliseconds } from '../../lib/core/time.ts';
import { type Deployment, deploy } from '../usage.ts';

export const largeTenant = 'large';

/**
 * A small tenant's job starts its work directly, after another job of its group, when the shared limit has a free slot,
 * or when its child has finished. Only the relay continues a parent, so that last kind shows any backlog of the stream.
 */
export const jobKinds = ['plain', 'grouped', 'limited', 'parent'] as const;
type JobKind = (typeof jobKinds)[number];

/** A job of a small tenant, with times in milliseconds. */
interface Probe {
  readonly kind: JobKind;
  readonly submittedAt: number;
  startedAt?: number;
}

const input = v.object({ shop: v.string(), group: v.string() });
type Input = v.InferOutput<typeof input>;

export class Shop {
  /** By job key. */
  readonly #probes = new Map<string, Probe>();
  readonly #jobs = defineJobs((key, duration) => this.#work(key, duration));
  readonly local: Deployment = deploy(Object.values(this.#jobs));

  /** Gives the large tenant equal numbers of finished jobs, sleeping jobs, groups of ten, and jobs that wait for the limit. */
  async fill(size: number): Promise<void> {
    const { plain, sleeping, grouped, limited } = this.#jobs;
    for (const job of [plain, sleeping, grouped, limited]) {
      for (let number = 0; number < size / 4; number++) {
        const input = { shop: largeTenant, group: `order-${Math.floor(number / 10)}` };
        await this.local.jobs.submit(job, { key: `job-${number}`, input });
        if (number % 500 === 499) await this.pass(seconds(1));
      }
      // The finished jobs are older than a day, so the cleanup function may delete them as soon as they are marked.
      await this.pass(job === plain ? hours(25) : minutes(1));
    }
  }

  /** Submits five jobs for one of 100 small tenants. The two grouped jobs have the same group. */
  async submitProbes(): Promise<void> {
    const { plain, grouped, limited, parent } = this.#jobs;
    const round = this.#probes.size / 5;
    const input = { shop: `small-${round % 100}`, group: `probe-${round}` };
    for (const job of [plain, grouped, grouped, limited, parent]) {
      const key = `probe-${this.#probes.size}`;
      this.#probes.set(key, { kind: job.name, submittedAt: this.local.clock.now() });
      await this.local.jobs.submit(job, { key, input });
    }
  }

  /** Returns how many seconds the jobs that were submitted from `since` on have waited at most, or are still waiting. */
  findWorstWaits(since: number): Record<JobKind, number> {
    const worst = { plain: 0, grouped: 0, limited: 0, parent: 0 };
    for (const { kind, submittedAt, startedAt = this.local.clock.now() } of this.#probes.values())
      if (submittedAt >= since)
        worst[kind] = Math.max(worst[kind], (startedAt - submittedAt) / 1_000);
    return worst;
  }

  /** Advances the clock. We drop the recorded telemetry, because it would count as the app's memory. */
  async pass(duration: Duration): Promise<void> {
    await this.local.clock.advance(duration);
    (this.local.parts.telemetry as unknown[]).length = 0;
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.local[Symbol.asyncDispose]();
  }

  async #work(key: string, duration?: Duration): Promise<void> {
    const { clock, network } = this.local;
    const probe = this.#probes.get(key);
    if (probe) probe.startedAt ??= clock.now();
    const time = duration ?? (network.isSlow ? milliseconds(200) : undefined);
    if (time) await clock.sleep(time);
  }
}

/** The large tenant's jobs hold their groups for a month, and their slots of the limit for 30 seconds. */
function defineJobs(work: (key: string, duration?: Duration) => Promise<void>) {
  const shared = { input, sharedQueue: 'work', tenant: ({ shop }: Input) => shop };
  const plain = defineJob({ ...shared, name: 'plain', run: ({ key }) => work(key) });
  const sleeping = defineJob({
    ...shared,
    name: 'sleeping',
    run: (job) => job.sleep('reminder', days(30)),
  });
  const grouped = defineJob({
    ...shared,
    name: 'grouped',
    group: { key: ({ group }: Input) => group, onFailure: 'block' },
    run: (job) =>
      job.input.shop === largeTenant ? job.sleep('approval', days(30)) : work(job.key),
  });
  const limited = defineJob({
    ...shared,
    name: 'limited',
    limit: { concurrency: 2 },
    run: ({ key, input }) => work(key, input.shop === largeTenant ? seconds(30) : undefined),
  });
  const parent = defineJob({
    ...shared,
    name: 'parent',
    uses: [plain],
    async run(job) {
      await job.call('child', plain, { input: job.input });
      await work(job.key);
    },
  });
  return { plain, sleeping, grouped, limited, parent };
}
