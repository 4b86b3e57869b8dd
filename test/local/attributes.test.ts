import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineQueue, permanent } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

describe('the attributes that a test sends', () => {
  it('reach the handler as they were at the send, also after a redrive', async () => {
    const seen: unknown[] = [];
    const orders = defineQueue({
      name: 'orders',
      schema: z.null(),
      async handle({ record }) {
        seen.push(record.messageAttributes['tenant']);
        throw permanent('refused', 'refused');
      },
    });
    await using local = await startLocal({ queues: [orders] });
    const attributes = { tenant: 'acme' };

    await local.queue(orders).send(null, { group: 'ada', attributes });
    attributes.tenant = 'changed';
    await local.runUntilIdle();
    await local.queue(orders).redrive();
    await local.runUntilIdle();

    const tenant = { dataType: 'String', stringValue: 'acme' };
    expect(seen).toEqual([tenant, tenant]);
  });

  it.each<[unknown, string]>([
    [{ tenant: '' }, "got { tenant: '' }"],
    [{ tenant: 7n }, 'got { tenant: 7n }'],
    [{ tenant: undefined }, 'got { tenant: undefined }'],
    [{ tenant: { StringValue: 'acme' } }, "got { tenant: { StringValue: 'acme' } }"],
    ['acme', "got 'acme'"],
    [['acme'], "got [ 'acme' ]"],
    [new Map([['tenant', 'acme']]), 'got Map(1)'],
    [null, 'got null'],
    [{ ...[...'abcdefghijk'] }, 'at most 10 attributes, got 11'],
  ])('are refused if they are %o', async (attributes, message) => {
    const orders = defineQueue({ name: 'orders', schema: z.null(), async handle() {} });
    await using local = await startLocal({ queues: [orders] });

    const send = local.queue(orders).send(null, { group: 'ada', attributes: attributes as never });

    await expect(send).rejects.toThrow(message);
    expect(local.queue(orders).waiting()).toEqual([]);
  });
});
