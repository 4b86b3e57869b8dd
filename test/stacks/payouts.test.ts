import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { DynamoDBClient, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { AssetStaging, type Stack } from 'aws-cdk-lib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ShopStack } from '../../examples/payouts/lib/shop-stack.ts';
import { payout } from '../../examples/payouts/src/payout.ts';
import { statement } from '../../examples/payouts/src/statement.ts';
import { onAws } from '../../lib/aws/index.ts';
import { readStackResources } from '../../lib/aws/stack-outputs.ts';
import { parseGroupId } from '../../lib/core/ids.ts';
import { mapValues } from '../../lib/core/json.ts';
import { type Backend, createJobs } from '../../lib/index.ts';
import type { Lanekeeper } from '../../lib/infra/index.ts';
import { arn } from '../infra/company-stacks.ts';
import { Account, patiently } from './account.ts';

/** Copies the example into a project in which `lanekeeper` stands for this repository's sources. */
function installExample(project: string): void {
  cpSync('examples/payouts', project, { recursive: true });
  writeFileSync(join(project, 'package-lock.json'), '{}');
  const installed = join(project, 'node_modules/lanekeeper');
  mkdirSync(installed, { recursive: true });
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
  const exports = mapValues(manifest.exports, (files) => Object(files)['lanekeeper-source']);
  writeFileSync(join(installed, 'package.json'), JSON.stringify({ exports }));
  symlinkSync(resolve('lib'), join(installed, 'lib'));
  for (const name of ['.bin', 'esbuild', 'zod'])
    symlinkSync(resolve('node_modules', name), join(project, 'node_modules', name));
}

/** The stack's paths are relative to its project. */
function createStack(account: Account): Stack {
  const [root, project] = [process.cwd(), join(account.folder, 'payouts')];
  installExample(project);
  process.chdir(project);
  try {
    return new ShopStack(account.createApp(), 'Shop');
  } finally {
    process.chdir(root);
  }
}

describe('the payouts example on an emulator', { timeout: 300_000 }, () => {
  const account = new Account();
  const bank = createServer((_, response) => response.end('{"id":"t-1"}'));
  let lanekeeper: Lanekeeper;
  let backend: Backend;
  let sellersTable: string;

  beforeAll(async () => {
    await once(bank.listen(0, '127.0.0.1'), 'listening');
    await account.open();
    const stack = createStack(account);
    lanekeeper = stack.node.findChild('Jobs') as Lanekeeper;
    const { port } = bank.address() as AddressInfo;
    for (const name of ['payout', 'month-end'])
      lanekeeper.function(name).addEnvironment('BANK_URL', `http://127.0.0.1:${port}`);
    await account.deploy(stack);

    const { tables, bucket, targets } = (await readStackResources('Shop', {})).resources;
    backend = onAws({ tables, bucket, targets });
    const variable = account.functions.get('JobsJobpayout')?.variables['LANEKEEPER_TABLES'];
    sellersTable = JSON.parse(variable ?? '').sellers;
  }, 600_000);
  afterAll(async () => {
    bank.close();
    await account.close();
  });

  it('pays a seller and writes the statement, with no request that its roles refuse', async () => {
    const jobs = createJobs(backend);
    const Item = { sellerId: { S: 'ada' }, balance: { N: '0' } };
    await new DynamoDBClient().send(new PutItemCommand({ TableName: sellersTable, Item }));
    const webhooks = [
      { type: 'sale', id: 's-1', sellerId: 'ada', cents: 500 },
      { type: 'payout', id: 'p-1', sellerId: 'ada', cents: 300 },
      { type: 'transfer', id: 'c-1', ref: 'p-1', settled: true },
    ];

    for (const body of webhooks)
      await backend.sender.send('queue-webhooks', [
        { id: body.id, groupId: parseGroupId('ada'), body: JSON.stringify(body) },
      ]);
    await expect
      .poll(() => jobs.get(payout, 'p-1'), patiently)
      .toMatchObject({ status: 'succeeded' });
    const body = JSON.stringify({ month: '2026-01', sellerId: 'ada' });
    await account.invoke('Api', JSON.stringify({ body }));

    await expect
      .poll(() => jobs.get(statement, '2026-01/ada'), patiently)
      .toMatchObject({ status: 'succeeded', output: { paid: 300 } });
    for (const id of ['JobsQueuewebhooks', 'JobsJobpayout', 'JobsJobstatement', 'Api'])
      expect(account.listRequests(id), id).not.toEqual([]);
    expect(await account.findRefusedCalls()).toEqual([]);
  });

  it.each(['PutItem', 'UpdateItem', 'DeleteItem'])(
    'allows %s on the sellers to payout, but not to statement',
    async (name) => {
      const request = {
        action: `dynamodb:${name}`,
        resource: arn('dynamodb', `table/${sellersTable}`),
      };

      const [allowed] = await account.listAllowed([request]);

      expect(allowed).toContain('JobsJobpayout');
      expect(allowed).not.toContain('JobsJobstatement');
    },
  );

  it('has no code of payout in the bundle of statement', () => {
    const readBundle = (name: string) => {
      const staging = lanekeeper
        .function(name)
        .node.findAll()
        .find((child) => child instanceof AssetStaging);
      return readFileSync(join(String(staging?.absoluteStagedPath), 'index.mjs'), 'utf8');
    };

    expect(readBundle('payout')).toContain('not-settled');
    expect(readBundle('statement')).toContain('statement.csv');
    expect(readBundle('statement')).not.toContain('not-settled');
  });
});
