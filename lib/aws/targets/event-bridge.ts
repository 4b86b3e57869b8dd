import type { PutEventsResultEntry } from '@aws-sdk/client-eventbridge';
import type { OutgoingMessage, SendResult } from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';
import { toFields } from '../../core/values/fields.ts';
import { countBytes, tryParseJson } from '../../core/values/json.ts';
import { bindToInvocation, type ClientConfig, withPool } from '../clients.ts';
import { importEventBridgeSdk } from './optional-sdks.ts';
import { missingResult, type Transport } from './transport.ts';

/**
 * Loads the transport to classic EventBridge buses. They **neither order nor deduplicate** events, and have no
 * attributes.
 *
 * AWS accepts events for a bus that doesn't exist, and drops them (recorded against AWS on 2024-06-19, in LocalStack's
 * test suite). So sending never reveals a deleted bus. Only `lanekeeper doctor` does.
 */
export async function loadEventBridgeTransport(config: ClientConfig): Promise<Transport> {
  const { EventBridgeClient, PutEventsCommand } = await importEventBridgeSdk();
  const client = withPool(new EventBridgeClient(config), config);
  return {
    maxBytes: sizeLimits.eventBridgeEvent,
    // Source: EventBridge User Guide, "Calculating PutEvents event entry size".
    countBytes(message) {
      const { Detail, DetailType, Source } = toEntry(message);
      return countBytes(Detail + DetailType + Source);
    },
    validate(message) {
      const hasType = toEntry(message).DetailType !== '';
      return hasType ? undefined : 'an event bus accepts only a JSON object with a "type"';
    },
    async send(EventBusName, messages, scope) {
      const Entries = messages.map((message) => ({ EventBusName, ...toEntry(message) }));
      const command = new PutEventsCommand({ Entries });
      const response = await client.send(bindToInvocation(command, scope));
      return messages.map((_, index) => toSendResult(response.Entries?.[index] ?? {}));
    },
  };
}

/** The body of the message becomes the event's detail. It also supplies the type, the source and the trace. */
function toEntry({ body }: OutgoingMessage) {
  const fields: Readonly<Record<string, unknown>> = toFields(tryParseJson(body));
  const readString = (name: string) => (typeof fields[name] === 'string' ? fields[name] : '');
  return {
    Detail: body,
    DetailType: readString('type'),
    Source: readString('source') || 'lanekeeper',
    TraceHeader: toXRayHeader(readString('traceparent')),
  };
}

/** X-Ray splits a W3C trace id after its first 8 digits (X-Ray Developer Guide, "Sending trace data"). */
function toXRayHeader(traceparent: string): string | undefined {
  const pattern = /^[\da-f]{2}-([\da-f]{8})([\da-f]{24})-([\da-f]{16})-([\da-f]{2})$/;
  const [, time, rest, parent, flags = ''] = pattern.exec(traceparent) ?? [];
  if (time === undefined) return undefined;
  return `Root=1-${time}-${rest};Parent=${parent};Sampled=${Number.parseInt(flags, 16) & 1}`;
}

/**
 * Errors about the event itself, which the API reference of PutEventsResultEntry lists as not retryable.
 *
 * It also lists `AccessDeniedException` and `InvalidAccountIdException`. Those affect all events until a policy is
 * fixed, so they count as an outage, like every unknown code.
 */
const permanentErrors = /^(InvalidArgument|MalformedDetail|NotAuthorizedFor|RedactionFailure)/;

function toSendResult({ EventId, ErrorCode, ErrorMessage = '' }: PutEventsResultEntry): SendResult {
  if (!ErrorCode) return EventId ? { kind: 'sent' } : missingResult;
  const kind = permanentErrors.test(ErrorCode) ? 'refused' : 'outage';
  return { kind, reason: `${ErrorCode}: ${ErrorMessage}` };
}
