import { setTimeout as sleep } from 'node:timers/promises';
import type { SQSBatchResponse } from 'aws-lambda';
import { seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { StreamSource } from '../../lib/aws/emulator/stream-source.ts';
import { pollStream } from '../../lib/dev/emulator/stream-poller.ts';
import { QueueSource } from '../../test/aws/support/queue-source.ts';
import { countMessages, drainQueue } from '../../test/aws/support/queues.ts';
import { type Contestant, type ContestantName, contestants } from './contestants.ts';
import { createContext, createEnvironment, type Environment } from './environment.ts';
import { type Fault, Victim } from './victim.ts';

/** The phases of a job. Each is one invocation of one of the contestant's functions. */
export const phases = {
  submit: { functionName: 'submit', invocationNumber: 1 },
  'relay of the command': { functionName: 'relay', invocationNumber: 1 },
  worker: { functionName: 'worker', invocationNumber: 1 },
  'relay of the event': { functionName: 'relay', invocationNumber: 2 },
} as const;
export type Phase = keyof typeof phases;

export interface Scenario {
  /** The scenario's row in the report. */
  readonly label: string;
  readonly contestantName: ContestantName;
  readonly phase: Phase;
  readonly fault: Fault;
}

export const violationKinds = [
  'job lost',
  'event missing',
  'two events',
  'event and result differ',
] as const;
export type Violation = (typeof violationKinds)[number];

/** A scenario ends when nothing has happened for this long. */
const idlePeriod = seconds(4);
const scenarioTimeout = seconds(120);
const key = 'job';

/** Runs one job with one fault, lets SQS, the stream or the caller retry, and checks the outcome. */
export async function runScenario({
  label,
  contestantName,
  phase,
  fault,
}: Scenario): Promise<readonly Violation[]> {
  const environment = await createEnvironment();
  const contestant = contestants[contestantName](environment);
  const { functionName } = phases[phase];
  using victim = await Victim.start({ fault, contestantName, environment, functionName });

  // A caller that gets no response submits again.
  if (phase === 'submit') await victim.invoke(key).catch(() => {});
  await contestant.submit(key);

  const dispatcher = new Dispatcher(contestant, victim, phase);
  const pollers = startPollers(environment, contestant, dispatcher);
  const events = await collectEvents(environment, dispatcher, victim);
  // A poller would wait forever for a victim that is still frozen.
  victim[Symbol.dispose]();
  await pollers.stop();

  if (!victim.wasFaultTriggered)
    throw new Error(`"${contestantName}" never reached the fault "${label}"`);
  return findViolations(events.map(contestant.parseRunId), await contestant.readResult(key));
}

/** Sends the invocation of the faulty phase to the victim, and runs all others in this process. */
class Dispatcher {
  readonly #contestant: Contestant;
  readonly #victim: Victim;
  readonly #phase: Phase;
  readonly #invocationCounts = { relay: 0, worker: 0 };
  activeInvocations = 0;

  constructor(contestant: Contestant, victim: Victim, phase: Phase) {
    this.#contestant = contestant;
    this.#victim = victim;
    this.#phase = phase;
  }

  async invoke(name: 'relay' | 'worker', event: object): Promise<unknown> {
    this.activeInvocations += 1;
    try {
      return await this.#dispatch(name, event);
    } finally {
      this.activeInvocations -= 1;
    }
  }

  #dispatch(name: 'relay' | 'worker', event: object): Promise<unknown> {
    this.#invocationCounts[name] += 1;
    const { functionName, invocationNumber } = phases[this.#phase];
    if (name === functionName && this.#invocationCounts[name] === invocationNumber)
      return this.#victim.invoke(event);
    return this.#contestant[name](event as never, createContext());
  }
}

/** Starts pollers in place of Lambda's event source mappings. */
function startPollers(environment: Environment, contestant: Contestant, dispatcher: Dispatcher) {
  const { endpoint, jobsTable, commandQueue } = environment;
  const { clock } = onAws();
  const emit = () => {};
  const shutdown = new AbortController();
  const { signal } = shutdown;
  const polling = Promise.all([
    pollStream({
      source: new StreamSource(endpoint, jobsTable),
      name: 'relay',
      invoke: (event) => dispatcher.invoke('relay', event),
      filter: contestant.isForRelay,
      clock,
      signal,
      emit,
    }),
    // The second poller goes on while the first one waits for a frozen victim.
    ...[1, 2].map(() => pollQueue(new QueueSource(endpoint, commandQueue, 1), dispatcher, signal)),
  ]);
  return {
    async stop() {
      shutdown.abort();
      await polling;
    },
  };
}

async function pollQueue(source: QueueSource, dispatcher: Dispatcher, signal: AbortSignal) {
  while (!signal.aborted) {
    try {
      const Records = await source.receive(signal);
      if (Records.length === 0) continue;
      const response = (await dispatcher.invoke('worker', { Records })) as SQSBatchResponse;
      const failedIds = response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
      await source.delete(Records.filter(({ messageId }) => !failedIds.includes(messageId)));
    } catch {
      // The messages of a failed invocation return after their visibility timeout.
    }
  }
  source.close();
}

/** Collects event bodies until everything is idle. It thaws a frozen victim once another worker has done the job. */
async function collectEvents(
  { commandQueue, eventQueue }: Environment,
  dispatcher: Dispatcher,
  victim: Victim,
): Promise<readonly string[]> {
  const events: string[] = [];
  const deadline = Date.now() + scenarioTimeout;
  let lastActivity = Date.now();
  while (Date.now() < deadline && Date.now() - lastActivity < idlePeriod) {
    await sleep(1_000);
    const messages = await drainQueue(eventQueue.url);
    events.push(...messages.map(({ Body = '' }) => Body));
    const isJobDone = (await countMessages(commandQueue.url)) === 0 && events.length > 0;
    if (isJobDone) victim.thaw();
    if (!isJobDone || dispatcher.activeInvocations > 0) lastActivity = Date.now();
  }
  return events;
}

function findViolations(eventRunIds: readonly string[], result: string | undefined): Violation[] {
  const violations: Violation[] = [];
  if (result === undefined) violations.push('job lost');
  if (eventRunIds.length === 0) violations.push('event missing');
  if (eventRunIds.length > 1) violations.push('two events');
  if (eventRunIds.some((runId) => !result?.startsWith(runId)))
    violations.push('event and result differ');
  return violations;
}
