import { describe, expect, it } from 'vitest';
import { createEnvelope, parseEnvelope } from '../../lib/core/cloud-event.ts';
import { testTime } from '../support/job-rows.ts';

const subject = {
  id: 'export-1',
  name: 'export',
  incarnation: 'I',
  groupId: 'A',
  key: 'a',
  result: [{ key: 'results/1', size: 3, checksum: 'c', contentType: 'text/csv' }],
};
const event = {
  number: 2,
  channel: 'events' as const,
  sequence: 1,
  id: 'export-1:I:2',
  type: 'export.succeeded',
  version: 3,
  generation: 1,
  time: testTime(0),
  data: { rows: 3 },
};

describe('an envelope', () => {
  it('is CloudEvents 1.0, with lower-case plain extensions', () => {
    const envelope = createEnvelope(subject, event);

    expect(envelope).toMatchObject({
      specversion: '1.0',
      id: 'export-1:I:2',
      type: 'export.succeeded',
      subject: 'export-1',
      source: '/lanekeeper/export',
      time: '2126-09-21T14:13:20.000Z',
      data: { rows: 3 },
      resultkey: 'results/1',
    });
    for (const [name, value] of Object.entries(envelope)) {
      expect(name).toMatch(/^[a-z0-9]{1,20}$/);
      if (name !== 'data') expect(['string', 'number', 'boolean']).toContain(typeof value);
    }
  });

  it('describes the result only in the event succeeded', () => {
    expect(createEnvelope(subject, { ...event, type: 'export.failed' })).not.toHaveProperty(
      'resultkey',
    );
  });

  it('is unchanged after formatting and parsing', () => {
    const envelope = createEnvelope(subject, event);

    expect(parseEnvelope(JSON.stringify(envelope))).toEqual(envelope);
    expect(parseEnvelope(`\uFEFF${JSON.stringify(envelope)}`)).toEqual(envelope);
  });

  it.each([
    ['text that is not JSON', 'hello'],
    ['a list', '[]'],
    ['null', 'null'],
    [
      'no specversion',
      JSON.stringify({ ...createEnvelope(subject, event), specversion: undefined }),
    ],
    ['an empty subject', JSON.stringify({ ...createEnvelope(subject, event), subject: '' })],
    ['a fraction as version', JSON.stringify({ ...createEnvelope(subject, event), version: 1.5 })],
    ['no time', JSON.stringify({ ...createEnvelope(subject, event), time: 'soon' })],
  ])('is rejected for %s', (_, text) => {
    expect(() => parseEnvelope(text)).toThrow(
      expect.objectContaining({ code: 'envelope-unreadable', action: 'give-up' }),
    );
  });
});
