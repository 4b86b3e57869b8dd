import assert from 'node:assert/strict';
import { DescribeTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { minutes, tenantAction } from '../../../../lib/index.ts';
import { defineOwned, tenantRelease } from '../app/definitions.ts';
import { type Assumption, NotChecked, waitFor } from '../assumption.ts';
import { isOnEmulator } from '../clients.ts';
import { type Context, connect, runCli } from '../context.ts';
import { deployStack } from '../stack.ts';

export const tenants: readonly Assumption[] = [
  {
    id: 'add-tenant',
    claim:
      'One deployment adds the index `tenant` to a jobs table that is in use, without replacing the table. A tenant can be closed immediately, even if DynamoDB is still building that index',
    source: 'CloudFormation template reference, "AWS::DynamoDB::Table"',
    code: ['lib/infra/storage/storage.ts', 'lib/aws/dynamodb/dynamo-store.ts'],
    method:
      'Runs `cdk deploy` after giving a job the setting `tenant`, and then closes and reopens a tenant',
    phase: 'last',
    async check(before) {
      if (isOnEmulator()) throw new NotChecked("An emulator's stack update can't add an index.");
      const old = await describeJobsTable(before);
      await deployStack(before, tenantRelease);
      const context = await connect(before);
      const { TableId, GlobalSecondaryIndexes = [] } = await describeJobsTable(context);
      const index = GlobalSecondaryIndexes.find(({ IndexName }) => IndexName === 'tenant');
      assert.equal(TableId, old.TableId, 'The deployment has replaced the jobs table.');
      assert.ok(index, 'The deployment has not added the index.');

      const owned = defineOwned(true);
      await context.jobs.submit(owned, { key: 'unfinished', input: 'acme' });
      await changeTenant(context, 'close', 'closed');
      const views = await context.jobs.list(owned, { tenant: 'acme' }).toArray();
      const statuses = views.map(({ status }) => status);
      assert.deepEqual(statuses, ['cancelled'], `The closed tenant's jobs are: ${statuses}`);
      await changeTenant(context, 'reopen', 'open');
      await runCli(context, 'doctor');
      return `The index was ${index.IndexStatus} after the deployment. Closing cancelled the tenant's job.`;
    },
  },
];

async function describeJobsTable({ resources }: Context) {
  const command = new DescribeTableCommand({ TableName: resources.tables?.['jobs'] });
  return (await new DynamoDBClient({}).send(command)).Table ?? {};
}

async function changeTenant({ jobs, signal }: Context, action: 'close' | 'reopen', status: string) {
  await jobs.submit(tenantAction, { key: action, input: { tenant: 'acme', action } });
  await waitFor(signal, {
    what: `the tenant to be ${status}`,
    read: () => jobs.getTenant('acme'),
    until: (tenant) => tenant.status === status,
    // DynamoDB can take many minutes to build an index, even for a small table.
    timeout: minutes(30),
  });
}
