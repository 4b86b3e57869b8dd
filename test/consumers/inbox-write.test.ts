import { describe, expect, it } from 'vitest';
import { onAws, transactItems } from '../../lib/aws/index.ts';
import { inboxWrite } from '../../lib/backend/index.ts';
import { days } from '../../lib/index.ts';
import { createTestClock } from '../support/sqs-events.ts';

const clock = createTestClock(1_500);

describe('inboxWrite', () => {
  it('records an event per consumer, for 36 days by default', () => {
    const write = inboxWrite('mail', { id: 'e:1' }, { table: 'own', clock });

    expect(write).toEqual({
      table: 'own',
      key: { pk: 'inbox#mail#e:1', sk: 'inbox' },
      when: [{ kind: 'absent', guard: 'inbox' }],
      kind: 'put',
      fields: { _processedAt: 1_500, ttl: 36 * 86_400 + 2 },
    });
    expect(
      inboxWrite('mail', { id: 'e:1' }, { table: 'own', clock, retention: days(1) }),
    ).toMatchObject({
      fields: { ttl: 86_402 },
    });
  });

  it('uses a new key only for the consumers that a replay names', () => {
    const event = { id: 'e:1', replayAs: { name: 'fix', for: ['mail'] } };

    expect(inboxWrite('mail', event, { table: 'own' }).key['pk']).toBe('inbox#mail#e:1#fix');
    expect(inboxWrite('shop', event, { table: 'own' }).key['pk']).toBe('inbox#shop#e:1');
  });

  it('can be used in a transaction with the AWS SDK', async () => {
    const backend = onAws({ tables: { own: 'real-name' } });

    expect(
      await transactItems(inboxWrite('mail', { id: 'e:1' }, { table: 'own' }), backend),
    ).toMatchObject([
      {
        Put: { TableName: 'real-name', Item: { pk: { S: 'inbox#mail#e:1' } } },
      },
    ]);
  });

  it("rejects a consumer name that contains the key's separator", () => {
    expect(() => inboxWrite('a#b', { id: 'e:1' }, { table: 'own' })).toThrow(
      expect.objectContaining({ code: 'setting-invalid' }),
    );
  });
});
