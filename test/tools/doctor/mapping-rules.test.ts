import type { EventSourceMappingConfiguration } from '@aws-sdk/client-lambda';
import { describe, expect, it } from 'vitest';
import { relayStreamFilter } from '../../../lib/core/stored/names.ts';
import { judgeStatement } from '../../../lib/tools/doctor/check-statement.ts';
import { checkMappingSettings } from '../../../lib/tools/doctor/mapping-rules.ts';

const arn = (service: string, name: string) => `arn:aws:${service}:eu-west-1:123456789012:${name}`;
const stream = arn('dynamodb', 'table/jobs/stream/2026-01-01T00:00:00.000');
const relayFilter = JSON.stringify(relayStreamFilter);

const queueMapping: EventSourceMappingConfiguration = {
  EventSourceArn: arn('sqs', 'work.fifo'),
  State: 'Enabled',
  StateTransitionReason: 'USER_INITIATED',
  BatchSize: 10,
  MaximumBatchingWindowInSeconds: 0,
  FunctionResponseTypes: ['ReportBatchItemFailures'],
};

const streamMapping: EventSourceMappingConfiguration = {
  EventSourceArn: stream,
  State: 'Enabled',
  StateTransitionReason: 'User action',
  LastProcessingResult: 'OK',
  BatchSize: 100,
  StartingPosition: 'TRIM_HORIZON',
  MaximumRetryAttempts: 2,
  FilterCriteria: { Filters: [{ Pattern: relayFilter }] },
};

const check = (mapping: EventSourceMappingConfiguration, streamArn: string | undefined = stream) =>
  checkMappingSettings(mapping, { kind: 'mapping', id: 'id', names: ['consumer-mine'] }, streamArn);

const withFilters = (...patterns: readonly unknown[]) => ({
  FilterCriteria: { Filters: patterns.map((pattern) => ({ Pattern: JSON.stringify(pattern) })) },
});

type Change = Partial<EventSourceMappingConfiguration>;

const commonCases: readonly (readonly [string, Change, string, string, string])[] = [
  ['is disabled', { State: 'Disabled' }, 'error', 'mapping-disabled', '. Enable it'],
  ['is being disabled', { State: 'Disabling' }, 'error', 'mapping-disabled', 'is Disabling ('],
  [
    'failed its last batch',
    { LastProcessingResult: 'PROBLEM: Function call failed' },
    'warning',
    'mapping-last-batch-failed',
    'with "PROBLEM: Function call failed". Check',
  ],
];

describe('a mapping of a queue', () => {
  it('passes with the settings of the CDK constructs', () => {
    expect(check(queueMapping)).toEqual([]);
  });

  it('gets the command that enables it', () => {
    expect(check({ ...queueMapping, State: 'Disabled' })[0]?.repair).toEqual([
      'lambda update-event-source-mapping --uuid id --enabled',
    ]);
  });

  it.each<readonly [string, Change, string, string, string]>([
    ...commonCases,
    [
      'ignores partial batch responses',
      { FunctionResponseTypes: [] },
      'error',
      'mapping-partial-responses-off',
      'has the response types [], so Lambda treats failed records as processed. Set them to [ReportBatchItemFailures]',
    ],
    [
      'has a filter',
      withFilters({ body: ['a'] }),
      'error',
      'mapping-filter',
      'has the filter {"body":["a"]}, so Lambda deletes every message that doesn\'t match. Remove the filter',
    ],
  ])('is reported with a fix if it %s', (_, change, level, code, excerpt) => {
    expect(check({ ...queueMapping, ...change })).toMatchObject([
      { level, code, message: expect.stringContaining(excerpt) },
    ]);
    expect(check({ ...queueMapping, ...change })[0]?.message).toMatch(
      /^the event source mapping "id" \(configured as "consumer-mine"\) \S/,
    );
  });
});

describe.each(['wake-ups', 'due-schedules'])('the mapping of the queue %s', (name) => {
  const mapping = { EventSourceArn: arn('sqs', name), State: 'Enabled' };
  const resource = { kind: 'mapping', id: 'id', names: [name] } as const;

  it('needs no partial batch responses', () => {
    expect(checkMappingSettings(mapping, resource, stream)).toEqual([]);
  });
});

describe('a mapping of a stream', () => {
  it('passes with the settings of the CDK constructs', () => {
    expect(check(streamMapping)).toEqual([]);
    expect(check({ ...streamMapping, BatchSize: 1_000, ParallelizationFactor: 10 })).toEqual([]);
  });

  it.each<readonly [string, Change, string, string, string]>([
    ...commonCases,
    [
      'reads an earlier stream',
      { EventSourceArn: `${stream}-old` },
      'error',
      'stream-changed',
      `reads ${stream}-old, but the jobs table's stream is ${stream}. Recreate it`,
    ],
    [
      'has a stricter filter',
      withFilters({ ...relayStreamFilter, eventName: ['INSERT'] }),
      'error',
      'mapping-filter',
      `"eventName":["INSERT"]`,
    ],
    [
      'has a filter that is not JSON',
      { FilterCriteria: { Filters: [{ Pattern: 'invalid' }] } },
      'error',
      'mapping-filter',
      `has the filter invalid, which may keep lanekeeper from noticing changes to jobs. Set it to ${relayFilter}`,
    ],
  ])('is reported with a fix if it %s', (_, change, level, code, excerpt) => {
    expect(check({ ...streamMapping, ...change })).toMatchObject([
      { level, code, message: expect.stringContaining(excerpt) },
    ]);
  });

  it('may order the keys of its filter differently, and have additional filters', () => {
    const { eventName, dynamodb } = relayStreamFilter;
    const filters = withFilters({ dynamodb, eventName }, { eventName: ['REMOVE'] });

    expect(check({ ...streamMapping, ...filters })).toEqual([]);
  });

  it('is not compared with the stream of a table that could not be read', () => {
    const mapping = { kind: 'mapping', id: 'id', names: ['consumer-mine'] } as const;

    expect(checkMappingSettings(streamMapping, mapping, undefined)).toEqual([]);
  });
});

describe("a function's statement that its mappings report failures", () => {
  const stated = { LANEKEEPER_REPORTS_FAILURES: 'true' };
  const ownQueue = {
    LANEKEEPER_REPORTS_FAILURES: 'own-queue',
    LANEKEEPER_QUEUE_ARN: queueMapping.EventSourceArn ?? '',
  };
  const kafka = { ...queueMapping, Topics: ['orders'] };
  const off = 'error mapping-partial-responses-off';

  it.each<[string, Change, Record<string, string>, string[]]>([
    ['is true', {}, stated, []],
    ['is false', { FunctionResponseTypes: [] }, stated, [off]],
    ['is missing', {}, {}, ['warning mapping-unknown']],
    ["is a construct's", {}, ownQueue, []],
    ["is a construct's, for another queue", streamMapping, ownQueue, ['warning mapping-unknown']],
    [
      "was copied from a construct's function without its queue, and is false",
      { FunctionResponseTypes: [] },
      { LANEKEEPER_REPORTS_FAILURES: 'own-queue' },
      [off],
    ],
    ['is false for Kafka without the provisioned mode', kafka, stated, [off]],
    ['is true for Kafka', { ...kafka, ProvisionedPollerConfig: { MinimumPollers: 1 } }, stated, []],
  ])('%s', (_, change, variables, expected) => {
    const findings = judgeStatement({ ...queueMapping, ...change }, variables);

    expect(findings.map(({ level, code }) => `${level} ${code}`)).toEqual(expected);
  });
});
