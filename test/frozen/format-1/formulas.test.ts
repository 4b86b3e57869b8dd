// The names and the rare inputs of stored formulas that the dump doesn't reach. Never change an expected result here.

import { describe, expect, it } from 'vitest';
import { identifyError } from '../../../lib/core/stored/error-ids.ts';
import { hashRowKey } from '../../../lib/core/stored/hashes.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import {
  createRedriveId,
  formatOutboxGroup,
  formatStreamRecordId,
  toDeduplicationId,
  toMessageGroupId,
} from '../../../lib/core/stored/message-ids.ts';
import { busConsumerName, jobIndexes, shards, targets } from '../../../lib/core/stored/names.ts';
import { cursorKeyParts, inboxKey } from '../../../lib/core/stored/queue-keys.ts';
import { storedNames, toObjectName } from '../../../lib/core/stored/s3-keys.ts';
import { formatSemaphoreKey } from '../../../lib/core/stored/semaphore-keys.ts';
import { createStepKey, toRecordId, toStepKey } from '../../../lib/core/stored/step-keys.ts';
import { parseJobCall } from '../../../lib/postgres/parse-job-call.ts';

describe("today's code, like format 1,", () => {
  it('keeps message groups, at the limits of what SQS accepts', () => {
    expect(toMessageGroupId('x'.repeat(128)).length).toBe(128);
    expect(toMessageGroupId('x'.repeat(129))).toBe(
      '0ec9eb33e74510bcdd1f2ea55206e82f-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx',
    );
    expect(toMessageGroupId('!a/b~')).toBe('!a/b~');
    expect(toMessageGroupId('Zoë Müller-1_a.b')).toBe(
      '681e4325faed6f7336cab422d16caaa1-Zo__M_ller-1_a.b',
    );
    expect(toMessageGroupId('e\u0308')).toBe('8902b872f4d1bdf0444b6ea3eb27fba9-e_');
    expect(toMessageGroupId(' Ada ')).toBe('3eaff92da4464733d3d87073befc7541-_Ada_');
  });

  it('keeps keys that differ only in case, spaces or Unicode form', () => {
    expect(createJobId('mail', ' Ae\u0308 ')).toBe('mail-42ba8e57a791cb69c5359f266188f654');
    expect(formatSemaphoreKey('group', 'Mail', ' Ae\u0308 ')).toBe(
      'group#Mail#1508087070e05a47ceddf9a513b3993c',
    );
    expect(toStepKey(' Ae\u0308 ')).toBe('1508087070e0');
    expect(createStepKey({ id: 'mail-1', incarnation: 'I' }, ' Ae\u0308 ')).toBe(
      'b41e6b52fb4ed8aa8ce78de4616a7395',
    );
    expect(inboxKey({ consumer: 'Mail', id: ' Ae\u0308 ' }).pk).toBe('inbox#Mail# Ae\u0308 ');
  });

  it('keeps long names of files and notifications', () => {
    expect(toObjectName('x'.repeat(128)).length).toBe(128);
    expect(toObjectName('x'.repeat(129))).toBe(
      '0ec9eb33e74510bcdd1f2ea55206e82f-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx',
    );
    expect(toObjectName('..')).toBe('5ec1f7e700f37c3d0b2981d04855fc34-..');
    expect(toObjectName('a b/c.txt')).toBe('5fe915f27f764036ef337b7cf2350d45-a_b_c.txt');
    expect(toRecordId('é'.repeat(32)).length).toBe(32);
    expect(toRecordId('é'.repeat(33))).toBe(
      'f696c24ae52af2f9f6d5feaed130d4d1-_______________________________',
    );
  });

  it('keeps deduplication ids', () => {
    expect(toDeduplicationId('mail-1:I:1')).toBe(
      '7dc191cf93e3a4c32e3191241cad9cf276d0c38fc05318907fd9f95101ca2d4b',
    );
    expect(createRedriveId('m-1', 'ada', '{}')).toBe(
      'redriven:77cadbd7fd6a5b9a4e4d7bf0ae7979399d28fd91b809b3d04466c9b8c8195b02',
    );
  });

  it('keeps the ids of errors', () => {
    expect(identifyError({ code: 'iban-closed', message: 'closed' })).toBe('iban-closed.e3b0c4');
    expect(identifyError({ code: 'iban-closed', message: 'closed', expected: true })).toBe(
      'iban-closed.a527db',
    );
    expect(
      identifyError({ code: 'handler-threw', message: 'Error: no order 7\nin line two' }),
    ).toBe('Error.df1176');
    expect(
      identifyError({
        code: 'outage',
        message: 'down',
        facts: { code: 'ENOTFOUND', host: 'a.example' },
      }),
    ).toBe('ENOTFOUND.7b147c');
    expect(identifyError({ code: 'http-503', message: 'https://a.example answered 503' })).toBe(
      'http-503.b8e745',
    );
    expect(identifyError({ code: 'not-found', message: 'NoSuchKey: gone' })).toBe(
      'NoSuchKey.6b9308',
    );
    expect(identifyError({ code: 'unexpected-error', message: 'RangeError: far' })).toBe(
      'RangeError.771d36',
    );
  });

  it('keeps the ids of rows that a step has read', () => {
    expect(hashRowKey('accounts', ['ada', 7])).toBe('e0ad8afa8a67');
  });

  it("keeps the ids of a stream's records, and the groups of the PostgreSQL outbox", () => {
    expect(formatStreamRecordId('orders-0', 7)).toBe('orders-0:7');
    expect(formatOutboxGroup('sellers', 'Ada')).toBe('sellers/Ada');
  });

  it('keeps every setting of a submission in the PostgreSQL outbox', () => {
    const hash = '0'.repeat(32);
    const call = {
      kind: 'submit',
      name: 'crawl',
      key: 'k',
      json: '{}',
      startAt: 1772414160000,
      groupId: 'ada',
      group: `group#crawl#${hash}`,
      onFailure: 'block',
      limit: { pk: `limit#crawl#${hash}`, key: 'shop', concurrency: 2, interval: 500 },
    };
    expect(parseJobCall(JSON.stringify(call))).toMatchObject(call);
  });

  it('keeps the indexes that deployed tables have', () => {
    const indexes = jobIndexes.map(({ index, key, sortKeyType, projects }) =>
      [index, key.pk, key.sk, sortKeyType, ...projects].join(' '),
    );
    expect(indexes).toEqual(
      expect.arrayContaining([
        'due dueKey dueAt N waiterKey errorAt',
        'list listKey incarnation S',
        'group group incarnation S',
        'errors errorKey errorAt N error',
      ]),
    );
    expect(shards).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  });

  it('keeps the names by which deployments and tools find each other', () => {
    const { job, consumer, queue, outbox, ...fixed } = targets;
    expect([job, consumer, queue, outbox].map((name) => name('a'))).toEqual([
      'job-a',
      'consumer-a',
      'queue-a',
      'outbox-a',
    ]);
    expect(Object.values(fixed)).toEqual(
      expect.arrayContaining(['events', 'wake-ups', 'postgres', 'bus', 'dead-letters']),
    );
    expect(busConsumerName).toBe('lanekeeper-bus');
    expect(storedNames).toEqual({ entry: '*', prefix: 'settings/' });
    expect(cursorKeyParts.numberSortKey).toBe(0);
  });
});
