import type { EventSourceMappingConfiguration as MappingSettings } from '@aws-sdk/client-lambda';
import { needsFifo, relayStreamFilter, targets } from '../../core/resources/resources.ts';
import { canonicalJson } from '../../core/values/canonical-json.ts';
import { type Finding, type Resource, resourceFailure, toFinding } from './finding.ts';

interface MappingRule {
  readonly code: string;
  /** @default 'error' */
  readonly level?: Finding['level'];
  readonly holds: boolean;
  /** The text to report if the rule doesn't hold. It continues a sentence that starts with the mapping. */
  readonly problem: string;
}

/** Checks an event source mapping. `jobsStreamArn` is `undefined` if the jobs table couldn't be read. */
export function checkMappingSettings(
  mapping: MappingSettings,
  resource: Resource,
  jobsStreamArn: string | undefined,
): readonly Finding[] {
  const sourceRules = isQueueMapping(mapping)
    ? buildQueueRules(mapping, resource)
    : buildStreamRules(mapping, jobsStreamArn);
  return [...buildCommonRules(mapping, resource), ...sourceRules]
    .filter(({ holds }) => !holds)
    .map(({ level = 'error', code, problem }) =>
      toFinding(level, resourceFailure(resource, code, problem)),
    );
}

export function isQueueMapping({ EventSourceArn = '' }: MappingSettings): boolean {
  return EventSourceArn.split(':')[2] === 'sqs';
}

function buildCommonRules(mapping: MappingSettings, { id }: Resource): MappingRule[] {
  const { State = '', LastProcessingResult = '' } = mapping;
  const isChanging = ['Creating', 'Enabling', 'Updating'].includes(State);
  const reason = mapping.StateTransitionReason ? ` (${mapping.StateTransitionReason})` : '';
  const consequence = isQueueMapping(mapping)
    ? "Lambda doesn't poll its queue"
    : 'the relay does not run, and events and jobs wait minutes for the timer';
  const enable = `aws lambda update-event-source-mapping --uuid ${id} --enabled`;
  return [
    {
      code: 'mapping-disabled',
      holds: State === 'Enabled' || isChanging,
      problem: `is ${State}${reason}, so ${consequence}. Enable it: ${enable}`,
    },
    {
      code: 'mapping-changing',
      level: 'warning',
      holds: !isChanging,
      problem: `is ${State}. Check again in a minute`,
    },
    {
      code: 'mapping-last-batch-failed',
      level: 'warning',
      holds: !/^PROBLEM/i.test(LastProcessingResult),
      problem: `ended its last batch with "${LastProcessingResult}". Check the log of its function`,
    },
  ];
}

function buildQueueRules(mapping: MappingSettings, { names }: Resource): MappingRule[] {
  const { EventSourceArn = '', BatchSize = 10, MaximumBatchingWindowInSeconds = 0 } = mapping;
  const { FunctionResponseTypes = [] } = mapping;
  const isForWakeUps = names.includes(targets.wakeUps);
  const isFifo = EventSourceArn.endsWith('.fifo');
  const filters = getFilterPatterns(mapping);
  return [
    {
      code: 'mapping-partial-responses-off',
      // The timer reports no failed messages, because the index `due` covers a lost one.
      holds: isForWakeUps || FunctionResponseTypes.includes('ReportBatchItemFailures'),
      problem: `has the response types [${FunctionResponseTypes.join(', ')}], so Lambda treats failed records as processed. Set them to [ReportBatchItemFailures]`,
    },
    {
      code: 'mapping-not-fifo',
      holds: isFifo || !names.some(needsFifo),
      problem: `reads the standard queue ${EventSourceArn}, which doesn't keep messages in order. Recreate it for a FIFO queue`,
    },
    {
      code: 'mapping-batch-size',
      holds: !isFifo || (BatchSize >= 1 && BatchSize <= 10),
      problem: `has a batch size of ${BatchSize}. Set it between 1 and 10, as FIFO queues require`,
    },
    {
      code: 'mapping-window',
      holds: MaximumBatchingWindowInSeconds === 0 || !(isFifo || isForWakeUps),
      problem: `waits ${MaximumBatchingWindowInSeconds} s to fill a batch, which ${isFifo ? 'uses up the visibility timeout' : 'makes short waits end late'}. Set its batching window to 0`,
    },
    {
      code: 'mapping-filter',
      holds: filters.length === 0,
      problem: `has the filter ${filters.join(' or ')}, so Lambda deletes every message that doesn't match. Remove the filter`,
    },
  ];
}

const maxRelayRetries = 2;

/** These rules keep the relay fast. None of them guards against loss, because the timer does what the relay misses. */
function buildStreamRules(mapping: MappingSettings, streamArn?: string): MappingRule[] {
  const { MaximumRetryAttempts: retries = -1 } = mapping;
  const filters = getFilterPatterns(mapping);
  const expectedFilter = JSON.stringify(relayStreamFilter);
  return [
    {
      code: 'mapping-retries',
      holds: retries >= 0 && retries <= maxRelayRetries,
      problem: `retries a failed batch ${retries === -1 ? 'until it expires' : `${retries} times`}, while newer records wait. Set MaximumRetryAttempts to ${maxRelayRetries}`,
    },
    {
      code: 'mapping-unfiltered',
      level: 'warning',
      holds: filters.length > 0,
      problem: `has no filter, so the relay is invoked for every change. Set the filter ${expectedFilter}`,
    },
    {
      code: 'mapping-filter',
      holds: filters.length === 0 || filters.some(isRelayFilter),
      problem: `has the filter ${filters.join(' or ')}, which may hide work from the relay. Set it to ${expectedFilter}`,
    },
    {
      code: 'stream-changed',
      holds: streamArn === undefined || mapping.EventSourceArn === streamArn,
      problem: `reads ${mapping.EventSourceArn}, but the jobs table's stream is ${streamArn}. Recreate the mapping for that stream`,
    },
  ];
}

function getFilterPatterns({ FilterCriteria }: MappingSettings): readonly string[] {
  return (FilterCriteria?.Filters ?? []).map(({ Pattern = '' }) => Pattern);
}

function isRelayFilter(pattern: string): boolean {
  try {
    return canonicalJson(JSON.parse(pattern)) === canonicalJson(relayStreamFilter);
  } catch {
    return false;
  }
}
