// Runs a small story once, and then once for each fault at each step that it has passed. A crash or a conflict is also
// followed by a crash at each later step.
// After each run, an operator follows the runbook, and the account must be that of a plain model.

import { describe, expect, it } from 'vitest';
import { minutes, seconds } from '../../../lib/index.ts';
import type { QueueWorker } from '../../../lib/local/assemble.ts';
import type { FaultGate } from '../../../lib/local/faults/fault-gate.ts';
import type { FaultPoint } from '../../../lib/local/faults/fault-points.ts';
import { applyMessageAction } from '../../../lib/tools/operations/queues/message-actions.ts';
import { removeDeadLetters } from '../../../lib/tools/operations/queues/redrive.ts';
import { startLocalSource } from '../../support/local-source.ts';
import {
  type Account,
  accounts,
  applyInOrder,
  type Change,
  changeJob,
  defineChanges,
  newAccount,
  type Setup,
} from './accounts.ts';

const stories: Record<string, readonly Change[]> = {
  'a change that writes nothing': [
    { id: 'active', status: 'active' },
    { id: 'closed', status: 'closed' },
  ],
  'a withdrawal that would refuse its own write': [
    { id: 'withdrawal', cents: -100 },
    { id: 'deposit', cents: 50 },
  ],
  'a refusal that a later deposit would overturn': [
    { id: 'withdrawal', cents: -200 },
    { id: 'deposit', cents: 500 },
  ],
  'a last attempt that saves': [{ id: 'withdrawal', cents: -50, failures: 2 }],
};

const setups: Record<string, Setup> = {
  'the defaults': {},
  'inbox: true': { inbox: true },
  'inbox.id': { inbox: { id: ({ body }) => body.id } },
  "poison: 'block'": { poison: 'block' },
  handleBatch: { code: 'handleBatch' },
  'a consumer': { code: 'consumer' },
  'a container': { runOn: 'container' },
};

describe.each(Object.entries(setups))('with %s', (_, setup) => {
  // A lone message that is retried takes the path of `handle` with `handleBatch`, and that of `inbox.id` in a consumer.
  const ownStories = Object.entries(stories).filter(([, story]) => !setup.code || story.length > 1);

  it.each(ownStories)('%s survives each fault', { timeout: 120_000 }, async (_, story) => {
    const steps = await runStory(story, setup, []);

    expect(steps.filter(({ point }) => point === 'commit')).not.toEqual([]);
    for (const fault of steps.flatMap((step) => listFaults(step, setup))) {
      const passed = await runStory(story, setup, [fault]);
      if (fault.kind !== 'crash' && fault.kind !== 'conflict') continue;
      for (const step of passed.slice(fault.index + 1))
        await runStory(story, setup, [fault, { ...step, kind: 'crash' }]);
    }
  });
});

/** A function makes one step before and one after each of its requests. */
interface Step {
  readonly index: number;
  readonly when: 'before' | 'after';
  readonly point: FaultPoint | undefined;
}

type Fault = ReturnType<typeof listFaults>[number];

function listFaults(step: Step, { runOn }: Setup) {
  const isWrite = step.when === 'before' && step.point !== undefined;
  const kinds = [
    ...(['crash', 'freeze', 'outage', 'deliverTwice'] as const),
    ...(runOn === 'container' ? (['shutdown'] as const) : []),
    ...(isWrite ? (['loseResponse', 'arriveLate', 'arriveTwice'] as const) : []),
    ...(isWrite && step.point === 'commit' ? (['conflict'] as const) : []),
  ];
  return kinds.map((kind) => ({ ...step, kind }));
}

/** Checks one run against the model. Returns the steps that the function has passed before the runbook. */
async function runStory(story: readonly Change[], setup: Setup, faults: readonly Fault[]) {
  const definition = defineChanges(setup);
  const isConsumer = definition.kind === 'consumer';
  const environment = startLocalSource(
    isConsumer ? { jobs: [changeJob], consumers: [definition] } : { queues: [definition] },
  );
  await using local = environment.local;
  await local.tables.commit([{ put: accounts, item: newAccount }]);

  // The messages wait in their queue, so that they come in one batch.
  const { queue } = getWorker(environment);
  queue.setPaused(true);
  for (const change of story)
    await (isConsumer
      ? local.jobs.submit(changeJob, { key: change.id, input: change })
      : local.queue(definition).send(change, { group: newAccount.id }));
  await local.clock.advance(seconds(20));

  const stopInjecting = injectFaults(environment, faults);
  queue.setPaused(false);
  await local.runUntilIdle({ timeout: minutes(30) });
  // A late request or a frozen worker can still act when the queue is empty.
  if (faults.some(({ kind }) => /arrive|freeze/.test(kind))) await local.clock.advance(minutes(10));
  const steps = stopInjecting();

  // Under an `inbox.id`, a saved message is found only after its crashes are counted. So two crashes at its last
  // attempt make it a dead letter. Its redrive must then be skipped.
  const allowsSavedLetter =
    typeof setup.inbox === 'object' && faults.filter(({ kind }) => kind === 'crash').length === 2;
  await followRunbook(environment, story, { allowsSavedLetter, title: JSON.stringify(faults) });
  return steps;
}

type Environment = ReturnType<typeof startLocalSource>;

const getWorker = ({ parts }: Environment) => parts.queueWorkers.get('changes.fifo') as QueueWorker;

/** Injects each fault at its step. Returns a function that ends this, and lists the steps. */
function injectFaults(environment: Environment, planned: readonly Fault[]): () => readonly Step[] {
  const { clock, faults } = environment.parts;
  const { queue, lambda } = getWorker(environment);
  const steps: Step[] = [];

  function inject({ kind, point = 'commit' }: Fault, gate: FaultGate) {
    if (kind === 'freeze') void clock.sleep(minutes(10)).then(() => gate.thaw());
    if (kind === 'crash' || kind === 'freeze' || kind === 'shutdown') return kind;
    if (kind === 'outage') faults.outage('dynamodb', minutes(3));
    else if (kind === 'deliverTwice') faults.deliverTwice(queue.name);
    else faults[kind](point, minutes(7));
    return undefined;
  }

  faults.triggerWorkerFault = (gate, points, when) => {
    // A container also makes steps while it polls an empty queue.
    if (gate.functionName !== lambda.name || queue.isEmpty()) return undefined;
    const fault = planned.find(({ index }) => index === steps.length);
    steps.push({ index: steps.length, when, point: points.at(-1) });
    return fault && inject(fault, gate);
  };
  return () => {
    faults.triggerWorkerFault = () => undefined;
    return steps;
  };
}

/** Skips a message that blocks its group, and redrives the dead letters. After each, the account is the model's. */
async function followRunbook(
  environment: Environment,
  story: readonly Change[],
  { allowsSavedLetter, title }: { readonly allowsSavedLetter: boolean; readonly title: string },
): Promise<void> {
  const { local, source } = environment;
  const { queue, deadLetters } = getWorker(environment);
  async function settle() {
    await local.runUntilIdle();
    return (await local.tables.get(accounts, { id: newAccount.id })) as Account;
  }

  const group = queue.messages()[0]?.group;
  if (group) await applyMessageAction(source, { kind: 'skip-message', queue: 'changes', group });
  const account = await settle();
  const isDead = ({ id }: Change) =>
    deadLetters.messages().some(({ body }) => body.includes(`"id":"${id}"`)) &&
    !(allowsSavedLetter && account.log.includes(id));
  const [dead, done] = [story.filter(isDead), story.filter((change) => !isDead(change))];
  const { refused } = applyInOrder(newAccount, story);
  const healthy = story.filter(({ id, failures }) => !refused.includes(id) && !failures);
  expect(done, title).toEqual(expect.arrayContaining(healthy));
  expect(account, title).toEqual(applyInOrder(newAccount, done).account);

  if (deadLetters.isEmpty()) return;
  await removeDeadLetters(
    source,
    { kind: 'redrive', queue: 'changes', limit: 10 },
    { caller: 'script' },
  );
  expect(await settle(), title).toEqual(applyInOrder(account, dead).account);
}
