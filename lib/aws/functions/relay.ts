import { relayHandler } from '../../jobs/outbox/relay.ts';
import { onAws } from '../on-aws.ts';

export const handler = relayHandler(onAws());
