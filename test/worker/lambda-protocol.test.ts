import type { DynamoDBRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { findCheckpoint } from '../../lib/local/compute/stream-mapping.ts';
import { findFailedMessageIds } from '../../lib/worker/lambda-protocol.ts';
import { createRecord } from '../support/backend.ts';

const streamRecords: DynamoDBRecord[] = ['10', '11', '12'].map((SequenceNumber) => ({
  dynamodb: { SequenceNumber },
}));
const responseWith = (...ids: unknown[]) => ({
  batchItemFailures: ids.map((itemIdentifier) => ({ itemIdentifier })),
});

describe('the checkpoint of a stream batch', () => {
  it.each<[string, unknown, number | undefined]>([
    ['undefined', undefined, undefined],
    ['null', null, undefined],
    ['an empty object', {}, undefined],
    ['an empty list', responseWith(), undefined],
    ['one failed record', responseWith('11'), 1],
    ['several failed records', responseWith('12', '11'), 1],
    ['an unknown number', responseWith('99'), 0],
    ['an empty number', responseWith(''), 0],
    ['null as a number', responseWith(null), 0],
    ['a known and an unknown number', responseWith('11', '99'), 0],
    ['a number without itemIdentifier', { batchItemFailures: ['11'] }, 0],
    ['a string instead of a list', { batchItemFailures: '11' }, 0],
    ['a list instead of an object', [undefined], 0],
    ['a string', 'done', 0],
    ['an item with a wrong field', { batchItemFailures: [{ foo: '11' }] }, 0],
  ])('is read as Lambda reads it when the response is %s', (_, response, checkpoint) => {
    expect(findCheckpoint(response, streamRecords)).toBe(checkpoint);
  });
});

const records = [createRecord('A1'), createRecord('A2'), createRecord('B1')];
const allIds = ['A1', 'A2', 'B1'];

describe('the failed messages of an SQS batch', () => {
  it.each<[string, unknown, string[]]>([
    ['undefined', undefined, []],
    ['null', null, []],
    ['an empty object', {}, []],
    ['an empty list', { batchItemFailures: [] }, []],
    ['a list that is null', { batchItemFailures: null }, []],
    ['known ids', { batchItemFailures: [{ itemIdentifier: 'A2' }] }, ['A2']],
    ['an unknown id', { batchItemFailures: [{ itemIdentifier: 'nope' }] }, allIds],
    ['an empty id', { batchItemFailures: [{ itemIdentifier: '' }] }, allIds],
    ['an id that is null', { batchItemFailures: [{ itemIdentifier: null }] }, allIds],
    ['an item with a wrong field', { batchItemFailures: [{ foo: 'A1' }] }, allIds],
    ['an array instead of an object', [undefined], allIds],
    ['a string', 'done', allIds],
  ])('are read as Lambda reads them when the response is %s', (_, response, failedIds) => {
    expect([...findFailedMessageIds(response, records)]).toEqual(failedIds);
  });
});
