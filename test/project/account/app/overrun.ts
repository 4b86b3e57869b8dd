// A handler behind middy whose code ignores its signal. It records each message in the table `log`.

import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import middy from '@middy/core';
import { fifoHandler } from '../../../../lib/index.ts';

const dynamo = new DynamoDB({});

const recordMessages = fifoHandler({
  parse: String,
  async handle({ body, attempt }, { remaining }) {
    const isStalled = body === 'paid' && attempt === 1;
    if (isStalled) await sleep(remaining() + 3_000);
    await dynamo.updateItem({
      TableName: process.env['LOG_TABLE'],
      Key: { id: { S: 'ignored-signal' } },
      UpdateExpression: 'SET entries = list_append(if_not_exists(entries, :none), :entry)',
      ExpressionAttributeValues: {
        ':none': { L: [] },
        ':entry': { L: [{ S: isStalled ? 'old write' : body }] },
      },
    });
  },
});

export const handler = middy(recordMessages);
