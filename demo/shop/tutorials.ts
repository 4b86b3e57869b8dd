import { permanent, seconds, type TelemetryEvent } from 'lanekeeper';
import type { PlaygroundEnvironment } from '../../lib/console/playground/environment.ts';
import type { Tutorial } from '../../lib/console/playground/playground.ts';
import { poisonAmount, type Shop, validAmount } from './shop.ts';

const charge = { shop: 'Lisbon', amount: validAmount } as const;

export function createTutorials(shop: Shop): readonly Tutorial[] {
  return [explainZombie(shop), explainPoison(shop), explainLostEvent(shop), explainWait(shop)];
}

function explainZombie({ invoice }: Shop): Tutorial {
  let address = '';
  let worker = '';
  return {
    title: 'The zombie worker',
    description:
      'A worker freezes, loses its job to another worker, and then tries to complete it.',
    steps: [
      {
        title: 'A worker claims a job',
        text: 'A shop in Lisbon needs an invoice. The first idle worker claims the job and becomes its owner. Each claim increments the job’s generation, so this is generation 1.',
        button: 'Submit an invoice job',
        speed: 1,
        async start({ local }) {
          const { id } = await local.jobs.submit(invoice, { key: 'invoice-1', input: charge });
          address = toJobAddress(id);
          return address;
        },
        isDone: hasSeen('job-claimed'),
      },
      {
        title: 'The worker freezes',
        text: 'The worker uploads the invoice, but freezes just before it completes the job. A suspended sandbox or a network failure can cause this. From the outside, the worker only seems slow.',
        button: 'Freeze the worker',
        speed: 2,
        start(environment) {
          worker = findWorker(environment, 'invoice-1');
          environment.inject({ kind: 'freeze', worker });
          return address;
        },
        isDone: ({ local }) => local.triggeredFaults().some(({ kind }) => kind === 'freeze'),
      },
      {
        title: 'Another worker takes over',
        text: 'Once the lease has expired, the job can be taken over. When SQS redelivers the message, another worker claims the job as generation 2, runs it again and completes it.',
        button: 'Fast-forward one minute',
        speed: 12,
        start: () => address,
        isDone: hasSeen('job-succeeded', seconds(10)),
      },
      {
        title: 'The first worker resumes',
        text: 'The first worker doesn’t know that it was replaced. It tries to complete the job with its own invoice.',
        button: 'Resume the worker',
        speed: 1,
        start(environment) {
          environment.inject({ kind: 'thaw', worker });
          return address;
        },
        isDone: hasSeen('write-refused', seconds(1)),
      },
    ],
    conclusion:
      'DynamoDB refused the late write. The generation is a fencing token, so generation 1 can no longer change the job. Two invoices were uploaded, but the job has one result and one event.',
  };
}

function explainPoison({ payments, deployFix }: Shop): Tutorial {
  const address = 'queue?name=payments';
  const messages = [
    { id: 'payment-1', shop: 'Lisbon', amount: poisonAmount },
    { id: 'payment-2', shop: 'Lisbon', amount: validAmount },
    { id: 'payment-3', shop: 'Lisbon', amount: validAmount },
    { id: 'payment-4', shop: 'Osaka', amount: validAmount },
  ];
  const isQueueEmpty = ({ local }: PlaygroundEnvironment) =>
    local.queue(payments).waiting().length === 0;
  return {
    title: 'The poison message',
    description: 'A payment fails because of a bug. Later payments of its group wait for the fix.',
    steps: [
      {
        title: 'Four payments arrive',
        text: `Three payments are for Lisbon and one is for Osaka. Each shop is a message group. Lisbon’s first amount is "${poisonAmount}", but the handler can’t parse a decimal comma.`,
        button: 'Send the payments',
        speed: 1,
        async start({ local }) {
          for (const body of messages) await local.queue(payments).send(body, { group: body.shop });
          return address;
        },
        isDone: isQueueEmpty,
      },
      {
        title: 'The group is parked',
        text: 'No retry can help, so lanekeeper parks Lisbon’s group: it stores the failed payment and all later ones in order. Osaka is not affected. Now fix the handler.',
        button: 'Deploy the fix',
        speed: 1,
        start() {
          deployFix();
          return address;
        },
        isDone: () => true,
      },
      {
        title: 'You release the group',
        text: 'Releasing the group passes its parked payments to the handler again, in their original order.',
        button: 'Release Lisbon',
        speed: 1,
        async start({ local }) {
          await local.queue(payments).release('Lisbon');
          return address;
        },
        isDone: isQueueEmpty,
      },
    ],
    conclusion: 'No payment was lost or processed out of order, and no other group had to wait.',
  };
}

function explainLostEvent({ invoice, revenue, deployFix }: Shop): Tutorial {
  const hasConsumed =
    (type: string) =>
    ({ local }: PlaygroundEnvironment) =>
      local.events(invoice).some((event) => event.type === type) &&
      local.queue(revenue).waiting().length === 0;
  return {
    title: 'The lost event',
    description: 'A projection misses an event, detects the gap and fills it.',
    steps: [
      {
        title: 'A job fails, and its event is lost',
        text: `A projection adds up the invoices of each shop. An invoice job with the amount "${poisonAmount}" fails and publishes event 1, but that event never reaches the projection.`,
        button: 'Lose an event',
        speed: 2,
        async start(environment) {
          environment.inject({ kind: 'lose-event' });
          const input = { ...charge, amount: poisonAmount };
          await environment.local.jobs.submit(invoice, { key: 'invoice-1', input });
          return 'workers';
        },
        isDone: hasConsumed('invoice.failed'),
      },
      {
        title: 'You retry the job',
        text: 'After the fix, the job succeeds and publishes event 2. The projection must not apply it yet, because it has not seen event 1.',
        button: 'Deploy the fix and retry',
        speed: 2,
        async start({ local }) {
          deployFix();
          await local.jobs.retry(invoice, 'invoice-1');
          return 'tables';
        },
        isDone: hasConsumed('invoice.succeeded'),
      },
    ],
    conclusion:
      'Each job numbers its events, so the projection noticed that event 1 was missing. It read that event from the job’s row, and then applied both events exactly once.',
  };
}

function explainWait({ order }: Shop): Tutorial {
  let address = '';
  return {
    title: 'The order that waits',
    description: 'A job charges an order, waits for an approval without a worker, and goes on.',
    steps: [
      {
        title: 'An order is charged',
        text: 'The job charges the customer in a step, whose value is saved. Then it waits up to two days for an approval.',
        button: 'Submit an order job',
        speed: 2,
        async start({ local }) {
          const { id } = await local.jobs.submit(order, { key: 'order-1', input: charge });
          address = toJobAddress(id);
          return address;
        },
        isDone: hasSeen('job-waiting'),
      },
      {
        title: 'You approve it',
        text: 'The job now has no worker and no message, only its row. Let a day pass with "+1 day" if you like. A notification wakes the job.',
        button: 'Send the approval',
        speed: 2,
        async start({ local }) {
          await local.jobs.notify(order, 'order-1', { name: 'approval', id: 'first', data: {} });
          return address;
        },
        // The user may also have cancelled the order, or let it time out.
        isDone: ({ local }) => local.events(order).length > 0,
      },
    ],
    conclusion:
      'The second attempt ran the job’s code from the top. The step "charge" returned its saved value, so the customer was charged once.',
  };
}

/** `delay` leaves time for the writes that follow the event, so that the page shows them when the clock stops. */
function hasSeen(kind: TelemetryEvent['kind'], delay = seconds(0)) {
  return ({ local }: PlaygroundEnvironment) =>
    local.telemetry(kind).some(({ at }) => at + delay <= local.clock.now());
}

function toJobAddress(id: string): string {
  return `job?${new URLSearchParams({ id })}`;
}

function findWorker(environment: PlaygroundEnvironment, jobKey: string): string {
  const worker = environment.listWorkers().find(({ messages }) => messages.includes(jobKey));
  if (worker !== undefined) return worker.name;
  throw permanent('worker-gone', `no worker is running ${jobKey} any more. Restart the tutorial`);
}
