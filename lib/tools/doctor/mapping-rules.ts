/*
 * The rules by which `lanekeeper doctor` judges a Lambda event source mapping. A mapping reads either an SQS queue or
 * the stream of the jobs table.
 *
 * The rules mention two built-in functions. The *relay* reads that stream, in order to publish events and start jobs.
 * The *timer* runs every minute, wakes waiting jobs, and does any work that the relay has missed.
 */

import type { EventSourceMappingConfiguration as MappingSettings } from '@aws-sdk/client-lambda';
import { relayStreamFilter, targets } from '../../core/stored/names.ts';
import { canonicalJson } from '../../core/values/canonical-json.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { createFinding, type Finding, type Resource } from './finding.ts';

/**
 * Maps the code of each possible problem to its description, or to `false` if the mapping doesn't have that problem. A
 * description continues a sentence that begins with "the event source mapping".
 */
type Problems = Readonly<Record<string, string | false>>;

/** Checks an event source mapping. `jobsStreamArn` is `undefined` if the jobs table couldn't be read. */
export function checkMappingSettings(
  mapping: MappingSettings,
  resource: Resource,
  jobsStreamArn: string | undefined,
): readonly Finding[] {
  const { State = '', StateTransitionReason, LastProcessingResult = '' } = mapping;
  const reason = StateTransitionReason ? ` (${StateTransitionReason})` : '';
  const isForQueue = isQueueMapping(mapping);
  const consequence = isForQueue
    ? "Lambda doesn't poll its queue"
    : 'the relay does not run, and events and jobs wait minutes for the timer';
  const errors = isForQueue
    ? findQueueMappingErrors(mapping, resource)
    : findStreamMappingErrors(mapping, jobsStreamArn);
  const findings = Object.entries(errors).flatMap(([code, problem]) =>
    problem ? createFinding(resource, code, problem) : [],
  );
  if (!['Enabled', 'Creating', 'Enabling', 'Updating'].includes(State)) {
    const problem = `is ${State}${reason}, so ${consequence}. Enable it`;
    const call = `lambda update-event-source-mapping --uuid ${resource.id} --enabled`;
    findings.unshift({ ...createFinding(resource, 'mapping-disabled', problem), repair: [call] });
  }
  if (!/^PROBLEM/i.test(LastProcessingResult)) return findings;
  const problem = `finished its last batch with "${LastProcessingResult}". Check the log of its function`;
  return [...findings, createFinding(resource, 'mapping-last-batch-failed', problem, 'warning')];
}

export function isQueueMapping({ EventSourceArn = '' }: MappingSettings): boolean {
  return EventSourceArn.split(':')[2] === 'sqs';
}

/** Whether this is the queue of the timer or of the function `schedules`, which both also run every minute. */
export function isDelayQueue(name: string): boolean {
  return name === targets.wakeUps || name === targets.dueSchedules;
}

function findQueueMappingErrors(mapping: MappingSettings, { names }: Resource): Problems {
  const { FunctionResponseTypes = [] } = mapping;
  const filters = getFilterPatterns(mapping);
  return {
    // The timer and the function `schedules` don't need partial responses, because they never report a failed message.
    // If one of their messages is lost, a regular run finds the job or the schedule in an index of the table.
    'mapping-partial-responses-off':
      !names.some(isDelayQueue) &&
      !FunctionResponseTypes.includes('ReportBatchItemFailures') &&
      `has the response types [${FunctionResponseTypes.join(', ')}], so Lambda treats failed records as processed. Set them to [ReportBatchItemFailures]`,
    'mapping-filter':
      filters.length > 0 &&
      `has the filter ${filters.join(' or ')}, so Lambda deletes every message that doesn't match. Remove the filter`,
  };
}

/**
 * Checks the relay's mapping. These errors only delay jobs and events, because the timer does what the relay misses.
 */
function findStreamMappingErrors(mapping: MappingSettings, streamArn?: string): Problems {
  const filters = getFilterPatterns(mapping);
  const isRelayFilter = (pattern: string) =>
    canonicalJson(tryParseJson(pattern) ?? null) === canonicalJson(relayStreamFilter);
  return {
    'mapping-filter':
      filters.length > 0 &&
      !filters.some(isRelayFilter) &&
      `has the filter ${filters.join(' or ')}, which may keep lanekeeper from noticing changes to jobs. Set it to ${JSON.stringify(relayStreamFilter)}`,
    'stream-changed':
      streamArn !== undefined &&
      mapping.EventSourceArn !== streamArn &&
      `reads ${mapping.EventSourceArn}, but the jobs table's stream is ${streamArn}. Recreate it for that stream`,
  };
}

function getFilterPatterns({ FilterCriteria }: MappingSettings): readonly string[] {
  return (FilterCriteria?.Filters ?? []).map(({ Pattern = '' }) => Pattern);
}
