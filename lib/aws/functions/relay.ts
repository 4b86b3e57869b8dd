import { onAws } from '../../aws/on-aws.ts';
import { relayHandler } from '../../outbox/relay.ts';

export const handler = relayHandler(onAws());
