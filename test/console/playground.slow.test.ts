import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createShopPlayground } from '../../demo/shop/playground.ts';
import { listTableRows, listWaitingMessages } from '../../lib/console/memory.ts';
import type { Playground } from '../../lib/console/playground/playground.ts';
import type { Fault } from '../../lib/console/playground/requests.ts';
import { PlaygroundSession } from '../../lib/console/playground/session.ts';

describe('the tutorials', () => {
  it('show that the late write of a frozen worker is refused after a takeover', async () => {
    const session = await runTutorial('The zombie worker');

    expect(listActivity(session)).toEqual([
      'invoice-1 was submitted',
      'A worker claimed invoice-1 as generation 1',
      'commands-invoice 1 froze',
      'The lease of invoice-1 had expired, so another worker took it over',
      'A worker claimed invoice-1 as generation 2',
      'invoice-1 succeeded in generation 2',
      'commands-invoice 1 resumed where it had stopped',
      'DynamoDB refused a late write of generation 1: invoice-1 is already at generation 2',
    ]);
    const { bucket, topic } = session.environment.parts;
    const uploads: string[] = [];
    for await (const key of bucket.list('results/')) uploads.push(key);
    expect(uploads).toHaveLength(2);
    // The worker and the relay both send the event, and the topic drops the copy.
    expect(new Set(topic.published().map(({ body }) => body)).size).toBe(1);
  });

  it('show that a parked group continues in order after its release', async () => {
    const session = await runTutorial('The poison message');

    const { local } = session.environment;
    const parkedIds = local.telemetry('message-parked').map(({ messageId }) => messageId);
    const done = local.telemetry('message-done');
    expect(parkedIds).toHaveLength(3);
    expect(done.map(({ messageId }) => messageId).filter((id) => parkedIds.includes(id))).toEqual(
      parkedIds,
    );
    expect(listActivity(session)).toEqual([
      'The group Lisbon was parked, and its messages wait in order',
      'A message of Lisbon failed: expected an amount such as 12.50, got 12,50',
      'The group Lisbon was released',
    ]);
  });

  it('show that a projection detects a lost event and fills the gap', async () => {
    const session = await runTutorial('The lost event');

    expect(listActivity(session).slice(-2)).toEqual([
      'The projection "totals" has missed an event of invoice-1',
      'The projection "totals" has caught up on invoice-1',
    ]);
    expect(listTableRows(session.memory)).toEqual([
      {
        name: 'revenue',
        count: 1,
        columns: ['pk', 'sk', 'invoices', 'cents'],
        rows: [['Lisbon', 'total', '1', '1250']],
      },
    ]);
  });

  it('show that a job goes on after a wait without repeating its step', async () => {
    const session = await runTutorial('The order that waits');

    expect(listActivity(session).filter((text) => /step|succeeded/.test(text))).toEqual([
      'order-1 saved its step "charge"',
      'order-1 saved its step "ship"',
      'order-1 succeeded in generation 2',
    ]);
  });
});

describe('the playground', () => {
  it('shows the messages of each group in order, and which one is in flight', async () => {
    const session = startSession();
    await session.handle({
      kind: 'inject',
      fault: { kind: 'outage', service: 'dynamodb', seconds: 30 },
    });
    await runSample(session, 'Send 12 payments');
    await session.handle({ kind: 'advance', seconds: 1 });
    const [waiting] = listWaitingMessages(
      session.memory,
      session.environment.local.clock.now(),
    ).filter(({ groupCount }) => groupCount > 0);

    expect(waiting?.groups.map(({ group }) => group)).toEqual([
      'Lisbon',
      'Nairobi',
      'Osaka',
      'Quito',
    ]);
    expect(waiting?.groups[0]?.messages).toMatchObject([
      { label: 'payment-101', isInFlight: true },
      { label: 'payment-105', isInFlight: false },
      { label: 'payment-109', isInFlight: false },
    ]);
  });

  it.each<[Fault, string]>([
    [{ kind: 'crash', worker: 'commands-invoice 1' }, 'commands-invoice 1 crashed'],
    [{ kind: 'lose-response' }, 'got no response, although its write succeeded'],
    [{ kind: 'lose-event' }, 'was lost on its way to revenue'],
    [{ kind: 'deliver-twice', queue: 'revenue.fifo' }, 'revenue.fifo delivered a message twice'],
    [{ kind: 'outage', service: 'dynamodb', seconds: 30 }, 'dynamodb is unavailable'],
  ])('finishes its jobs after the fault %j', async (fault, text) => {
    const session = startSession();
    await session.handle({ kind: 'inject', fault });
    await runSample(session, 'Submit 12 invoices');

    await session.handle({ kind: 'advance', seconds: 600 });

    expect(listActivity(session).join('\n')).toContain(text);
    expect(session.environment.local.telemetry('job-succeeded')).toHaveLength(12);
  });

  it('forgets everything at a reset, also the fix of the bug', async () => {
    const session = await runTutorial('The poison message');

    await session.handle({ kind: 'reset' });
    await runSample(session, 'Send a refund that fails');
    await session.handle({ kind: 'advance', seconds: 10 });

    expect(session.describe().progress).toBeUndefined();
    expect(listActivity(session)).toEqual([expect.stringContaining('is a dead letter')]);
  });

  it('pauses and shows an error that occurs while the clock runs, and can run again', async () => {
    const isDone = vi
      .fn(() => true)
      .mockImplementationOnce(() => {
        throw new Error('broken');
      });
    const step = { title: '', text: '', button: '', speed: 1, start: () => 'overview', isDone };
    const tutorials = [{ title: '', description: '', conclusion: '', steps: [step] }];
    const session = startSession(() => ({ ...createShopPlayground(), tutorials }));
    const waitForPause = () =>
      vi.waitUntil(() => !session.describe().isRunning, { timeout: 60_000 });

    await session.handle({ kind: 'next-step' });
    await waitForPause();
    await session.handle({ kind: 'run' });
    await waitForPause();

    expect(listActivity(session)).toEqual(['The clock was paused by Error: broken']);
    expect(session.describe().progress?.stepIndex).toBe(1);
  });
});

function startSession(create: () => Playground = createShopPlayground): PlaygroundSession {
  const session = new PlaygroundSession(create);
  onTestFinished(() => session[Symbol.asyncDispose]());
  return session;
}

async function runTutorial(title: string): Promise<PlaygroundSession> {
  const session = startSession();
  const { tutorials } = session.describe();
  const index = tutorials.findIndex((tutorial) => tutorial.title === title);
  await session.handle({ kind: 'start-tutorial', index });
  for (const stepIndex of tutorials[index]?.steps.keys() ?? []) {
    // Both requests are queued at once, so that no tick of the running clock comes between them and ends the step.
    await Promise.all([
      session.handle({ kind: 'next-step' }),
      session.handle({ kind: 'advance', seconds: 600 }),
    ]);
    expect(session.describe().progress?.stepIndex).toBe(stepIndex + 1);
  }
  return session;
}

async function runSample(session: PlaygroundSession, label: string): Promise<void> {
  await session.handle({ kind: 'run-sample', index: session.describe().samples.indexOf(label) });
}

/** Oldest first. */
function listActivity(session: PlaygroundSession): readonly string[] {
  return session
    .describe()
    .activity.map(({ text }) => text)
    .reverse();
}
