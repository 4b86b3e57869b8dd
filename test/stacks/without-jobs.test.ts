import { Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import { defineQueue } from '../../lib/index.ts';
import { Lanekeeper } from '../../lib/infra/index.ts';
import { env, getEntry } from '../infra/company-stacks.ts';
import { toProject } from '../infra/stacks.ts';
import { Account } from './account.ts';

it('has a doctor that finds no error, and needs no further permission, in a config without jobs', {
  timeout: 300_000,
}, async ({ onTestFinished }) => {
  const account = new Account();
  await account.open();
  onTestFinished(() => account.close());
  const uploads = defineQueue({
    name: 'uploads',
    fifo: false,
    schema: v.string(),
    handle: async () => {},
  });
  const stack = new Stack(account.createApp(), 'Uploads', { env });
  new Lanekeeper(
    stack,
    'Lanekeeper',
    {},
    toProject({ queues: [uploads] }, () => getEntry('orders')),
  );
  await account.deploy(stack);

  await account.runSchedules();

  expect(account.readLog()).toContainEqual(expect.stringContaining('"doctor-ran","errors":0'));
  expect(await account.findRefusedCalls()).toEqual([]);
});
