import {
  CreateEventBusCommand,
  EventBridgeClient,
  PutRuleCommand,
  PutTargetsCommand,
} from '@aws-sdk/client-eventbridge';
import { describe } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { seconds } from '../../../lib/index.ts';
import { busContract } from '../../support/contract/bus.contract.ts';
import {
  allowService,
  createStandardQueue,
  readQueueArn,
  uniqueName,
  waitForMessages,
} from '../support/queues.ts';
import { pauseOnAws } from '../support/real-aws.ts';

const events = new EventBridgeClient({});

/** Creates a bus with a rule that forwards all export events to a queue. */
async function createBusWithQueue() {
  const name = uniqueName();
  const { EventBusArn = '' } = await events.send(new CreateEventBusCommand({ Name: name }));
  const url = await createStandardQueue();
  const { RuleArn = '' } = await events.send(
    new PutRuleCommand({
      Name: name,
      EventBusName: name,
      EventPattern: JSON.stringify({ 'detail-type': [{ prefix: 'export.' }] }),
    }),
  );
  await allowService('events.amazonaws.com', RuleArn, url);
  await events.send(
    new PutTargetsCommand({
      Rule: name,
      EventBusName: name,
      Targets: [{ Id: 'queue', Arn: await readQueueArn(url) }],
    }),
  );
  // A new rule misses the first events (API reference, PutRule).
  await pauseOnAws(seconds(20));
  return { bus: EventBusArn, url };
}

/** The envelope in which EventBridge delivers an event. */
interface BusEvent {
  readonly detail: unknown;
  readonly 'detail-type': string;
  readonly source: string;
}

describe('the adapters of lanekeeper/aws', () => {
  busContract('EventBridge', async () => {
    const { bus, url } = await createBusWithQueue();
    return {
      sender: onAws({ targets: { events: bus } }).sender,
      target: 'events',
      maxBytes: sizeLimits.eventBridgeEvent,
      arrived: async (count) =>
        (await waitForMessages(url, count)).map(({ Body = '' }) => {
          const { detail, source, 'detail-type': detailType }: BusEvent = JSON.parse(Body);
          return { detail, source, detailType };
        }),
    };
  });
});
