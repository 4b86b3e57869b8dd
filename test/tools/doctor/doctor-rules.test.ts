import { describe, expect, it } from 'vitest';
import { checkClock } from '../../../lib/tools/doctor/check-clock.ts';
import { checkUnmappedSources } from '../../../lib/tools/doctor/check-mappings.ts';
import { formatReportAsJsonLines } from '../../../lib/tools/doctor/finding.ts';
import { parseStackOutputs } from '../../../lib/tools/operations/aws/stack-outputs.ts';

describe('the check for sources without a mapping', () => {
  const url = 'https://sqs.eu-west-1.amazonaws.com/123456789012/count.fifo';
  const arn = 'arn:aws:sqs:eu-west-1:123456789012:count.fifo';
  const stream = 'arn:aws:dynamodb:eu-west-1:123456789012:table/jobs/stream/2026';
  const wakeUps = arn.replace('count.fifo', 'wake-ups');
  const check = (targets: Record<string, string>, sources: readonly string[]) =>
    checkUnmappedSources({ ...targets, 'wake-ups': wakeUps }, [...sources, wakeUps]);
  const findCodes = (...args: Parameters<typeof check>) => check(...args).map(({ code }) => code);

  it('passes if the stream and each command queue are mapped, whether given by URL or ARN', () => {
    const targets = { 'commands-count': url, 'commands-other': arn, events: 'arn:topic.fifo' };

    expect(findCodes(targets, [arn, stream])).toEqual([]);
  });

  it('reports a command queue, even if a queue of that name in another account is mapped', () => {
    const otherAccount = arn.replace('123456789012', '210987654321');

    expect(check({ 'commands-count': url }, [otherAccount, stream])).toEqual([
      {
        level: 'error',
        code: 'queue-unread',
        message: `the queue "${url}" (configured as "commands-count") has no event source mapping, so its jobs never run. Create one`,
      },
    ]);
  });

  it('reports a wake-up queue that is missing or has no mapping', () => {
    expect(checkUnmappedSources({}, [stream])).toMatchObject([{ code: 'wake-ups-missing' }]);
    expect(checkUnmappedSources({ 'wake-ups': wakeUps }, [stream])).toMatchObject([
      { code: 'queue-unread', message: expect.stringContaining('Create one for the timer') },
    ]);
  });

  it('reports the stream', () => {
    expect(findCodes({ 'commands-count': url }, [arn])).toEqual(['stream-unread']);
  });
});

describe('the local clock', () => {
  const serverTime = 1_750_000_000_000;
  const createReading = (sent: number, received: number) => ({
    sentAt: serverTime + sent,
    receivedAt: serverTime + received,
    serverTime,
  });
  const check = (...readings: Parameters<typeof checkClock>[0]) => checkClock(readings);

  it.each([
    ['it is in the same second', createReading(500, 600)],
    ['it is 2 s ahead, after allowing for the rounding of the header', createReading(3_000, 3_010)],
    ['it is 2 s behind', createReading(-2_010, -2_000)],
    ['the response was too slow to prove a skew', createReading(-60_000, 60_000)],
  ])('passes if %s', (_, reading) => {
    expect(check(reading)).toEqual({
      findings: [],
      checked: ["this machine's clock: within 2 s of that of AWS"],
    });
  });

  it.each([
    [
      'ahead',
      [createReading(500, 510), createReading(3_100, 3_200)],
      'at least 2.1 s ahead of that of AWS',
    ],
    [
      'behind',
      [createReading(-2_200, -2_100), createReading(0, 1)],
      'at least 2.1 s behind that of AWS',
    ],
  ])('is reported if it is more than 2 s %s', (_, readings, expected) => {
    expect(check(...readings)).toMatchObject({
      findings: [
        {
          level: 'error',
          code: 'clock-skewed',
          message: expect.stringMatching(
            new RegExp(`${expected}, but the limit is 2 s\\. Synchronize it with NTP`),
          ),
        },
      ],
    });
  });

  it('is skipped if no response has a Date header', () => {
    expect(check()).toEqual({
      findings: [],
      checked: ["this machine's clock: skipped, because no response had a Date header"],
    });
  });
});

describe('the resources of a stack', () => {
  const resources = { tables: { jobs: 'j' }, bucket: 'b', targets: {}, mappings: { relay: 'id' } };
  const output = (OutputKey: string, value: unknown) => ({
    OutputKey,
    OutputValue: typeof value === 'string' ? value : JSON.stringify(value),
  });

  it('are read from the one output that lists them', () => {
    const outputs = [
      output('Url', 'https://x'),
      output('MyResources', 'mine'),
      output('OtherResources', { bucket: 'of something else' }),
      output('LanekeeperResources0A1B', resources),
    ];

    expect(parseStackOutputs('prod', outputs)).toEqual({ resources, alternatives: [] });
  });

  it.each([
    [
      'no such output',
      [output('Url', 'x')],
      'stack-output-missing',
      /^the stack "prod" has no output/,
    ],
    [
      'two such outputs',
      ['A', 'B'].map((construct) => output(`${construct}Resources`, { ...resources, construct })),
      'stack-ambiguous',
      /^the stack "prod" has 2 constructs\. .*: prod\/A, prod\/B$/,
    ],
  ])('cannot be read if it has %s', (_, outputs, code, message) => {
    expect(() => parseStackOutputs('prod', outputs)).toThrow(
      expect.objectContaining({ code, message: expect.stringMatching(message) }),
    );
  });
});

describe('a report as JSON lines', () => {
  it('has a line for each finding, followed by a summary', () => {
    const findings = (['error', 'warning', 'error'] as const).map((level) => ({
      level,
      code: 'c',
      message: 's',
    }));

    expect(
      formatReportAsJsonLines({ findings, checked: ['a'] }).map((line) => JSON.parse(line)),
    ).toEqual([
      { kind: 'doctor-finding', level: 'error', code: 'c', message: 's' },
      { kind: 'doctor-warning', level: 'warning', code: 'c', message: 's' },
      { kind: 'doctor-finding', level: 'error', code: 'c', message: 's' },
      { kind: 'doctor-ran', errors: 2, warnings: 1, checked: ['a'] },
    ]);
  });
});
