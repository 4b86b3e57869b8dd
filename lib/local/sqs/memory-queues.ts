import type { Backend } from '../../core/ports/backend.ts';
import { targets } from '../../core/stored/names.ts';
import type { PlannedQueue, Topology } from '../../plan/topology.ts';
import { MemoryQueue, type MemoryQueueSettings } from './fifo-queue.ts';
import { MemoryTopic, type SendTarget } from './sender.ts';

/**
 * Holds the simulated SQS queues and SNS topics of `startLocal` and `lanekeeper dev`. It creates them from a
 * *topology*, which lists the queues and topics that the user's config needs.
 */
export class MemoryQueues {
  /** Every queue created so far. If `dev` reloads the config and no longer needs a queue, it stays here. */
  readonly all: MemoryQueue[] = [];
  /** The queue or topic for each name that a handler can send to, including the ARNs of all queues. */
  readonly sendTargets = new Map<string, SendTarget>();
  /** The topic to which jobs publish their events. */
  readonly events: MemoryTopic;
  readonly #ports: Pick<Backend, 'clock' | 'random'>;

  /** With `keepsEvents`, the topic `events` remembers every event, so that a test can read them. */
  constructor({ clock, random }: Pick<Backend, 'clock' | 'random'>, { keepsEvents = true } = {}) {
    this.#ports = { clock, random };
    this.events = new MemoryTopic(clock, [], { keepsMessages: keepsEvents });
  }

  /** Creates missing queues, and rebuilds `sendTargets` and the subscriptions. `dev` calls it after each reload. */
  connect({ queues, topics }: Topology): void {
    this.sendTargets.clear();
    for (const planned of queues)
      for (const name of planned.targetNames) this.sendTargets.set(name, this.open(planned));
    for (const name of topics) {
      const topic = name === targets.events ? this.events : new MemoryTopic(this.#ports.clock, []);
      const subscribers = queues.filter((planned) => planned.topic === name);
      topic.subscribers = subscribers.map((planned) => this.open(planned));
      this.sendTargets.set(name, topic);
    }
    for (const queue of this.all) this.sendTargets.set(queue.arn, queue);
  }

  /** Returns the simulated queue for an entry of the topology, and creates it if it doesn't exist yet. */
  open(planned: PlannedQueue): MemoryQueue {
    const { localName: name, limits, hasDeadLetters } = planned;
    const settings = { name, visibilityTimeout: limits.visibility };
    if (!hasDeadLetters) return this.#findOrCreate(settings);
    const deadLetters = this.#openDeadLetters(planned);
    const { maxReceiveCount } = limits;
    return this.#findOrCreate({ ...settings, redrive: { deadLetters, maxReceiveCount } });
  }

  /** Like `open`, but also returns the queue's dead-letter queue. */
  openPair(planned: PlannedQueue) {
    return { queue: this.open(planned), deadLetters: this.#openDeadLetters(planned) };
  }

  close(): void {
    for (const queue of this.all) queue.close();
  }

  #openDeadLetters({ localName, limits }: PlannedQueue): MemoryQueue {
    // For example, `orders.fifo` becomes `orders-dead.fifo`.
    const name = localName.replace(/(\.fifo)?$/, '-dead$1');
    return this.#findOrCreate({ name, visibilityTimeout: limits.visibility });
  }

  #findOrCreate(settings: Omit<MemoryQueueSettings, 'clock' | 'random'>): MemoryQueue {
    const known = this.all.find(({ name }) => name === settings.name);
    if (known !== undefined) return known;
    const queue = new MemoryQueue({ ...this.#ports, ...settings });
    this.all.push(queue);
    return queue;
  }
}
