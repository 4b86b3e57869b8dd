import { describe, expect, it } from 'vitest';
import { checkClock } from '../../../lib/tools/doctor/doctor.ts';
import { parseStackOutputs } from '../../../lib/tools/operations/aws/stack-outputs.ts';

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
    expect(check(reading)).toEqual([]);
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
    expect(check(...readings)).toMatchObject([
      {
        level: 'error',
        code: 'clock-skewed',
        message: expect.stringMatching(
          new RegExp(`${expected}, but the limit is 2 s\\. Synchronize it with NTP`),
        ),
      },
    ]);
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

  describe('whose constructs have ids that no alarm can repeat', () => {
    const outputs = ['Order Work', 'Süd/A&B', 'A B', 'A-B', '注文', '返金'].map((construct) =>
      output('Resources', { ...resources, construct }),
    );

    it.each([
      ['shop/Order-Work', 'Order Work'],
      ['shop/Order Work', 'Order Work'],
      ['shop/S-d/A-B', 'Süd/A&B'],
      ['shop/A-B', 'A-B'],
    ])('are found as %s', (address, construct) => {
      expect(parseStackOutputs(address, outputs).resources).toMatchObject({ construct });
    });

    it('are listed ready to paste, if a name fits several', () => {
      expect(() => parseStackOutputs('shop/--', outputs)).toThrow("--stack: 'shop/Order Work', ");
    });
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
