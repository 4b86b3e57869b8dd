import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { App } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OrdersStack } from '../../infra/orders-stack.ts';
import { lintTemplates } from './cfn-lint.ts';
import { formatValue } from './permissions.ts';
import { toTemplate } from './stacks.ts';

describe('the stack of the sample’s order service', () => {
  const outdir = mkdtempSync(join(tmpdir(), 'lanekeeper-orders-'));
  let template: Template;

  beforeAll(() => {
    const { context } = JSON.parse(readFileSync('cdk.json', 'utf8'));
    const app = new App({ outdir, context: { ...context, 'aws:cdk:enable-asset-metadata': true } });
    template = toTemplate(new OrdersStack(app, 'Orders', { stage: 'prod', environment: {} }));
  });
  afterAll(() => rmSync(outdir, { recursive: true }));

  /** Returns the functions that have the database's variables, by their short ids. */
  function listClients() {
    const functions = Object.entries(template.findResources('AWS::Lambda::Function'));
    return functions
      .filter(([, { Properties }]) => Properties.Environment?.Variables.PGHOST)
      .map(([Ref, { Properties, Metadata }]) => ({
        id: formatValue({ Ref }),
        Properties,
        Metadata,
      }));
  }

  it('puts only the functions that connect into the VPC, and lets each read the password', () => {
    const clients = listClients();
    const readers = Object.values(template.findResources('AWS::IAM::Policy'))
      .filter((policy) => JSON.stringify(policy).includes('secretsmanager:GetSecretValue'))
      .map(({ Properties }) => Properties.Roles[0].Ref);

    expect(clients.map(({ id }) => id).join()).toMatch(/checkout.*undo.*postgres.*Api,Migrate$/);
    template.resourcePropertiesCountIs('AWS::Lambda::Function', { VpcConfig: {} }, 5);
    for (const { Properties } of clients) {
      expect(Properties).toHaveProperty('VpcConfig');
      expect(readers).toContain(Properties.Role['Fn::GetAtt'][0]);
    }
  });

  it('has bundles that load outside the project, with no package but the AWS SDK', () => {
    mkdirSync(join(outdir, 'node_modules'));
    symlinkSync(resolve('node_modules/@aws-sdk'), join(outdir, 'node_modules/@aws-sdk'));

    for (const { id, Properties, Metadata } of listClients()) {
      const variables = Object.entries(Properties.Environment.Variables);
      const env = Object.fromEntries(variables.map(([name, value]) => [name, fillIn(value)]));
      const cwd = join(outdir, Metadata['aws:asset:path']);
      const program = "import('./index.mjs').then(({ handler }) => console.log(typeof handler))";

      const { stdout, stderr } = spawnSync(process.execPath, ['-e', program], { cwd, env });

      expect(String(stdout), `${id}: ${stderr}`).toBe('function\n');
    }
  });

  it('names its proxy after the stack, so that two stages fit into one account', () => {
    template.hasResourceProperties('AWS::RDS::DBProxy', { DBProxyName: 'orders' });
  });

  it('leaves a snapshot and its password when it is destroyed', () => {
    template.hasResource('AWS::RDS::DBInstance', { DeletionPolicy: 'Snapshot' });
    template.hasResource('AWS::SecretsManager::Secret', { DeletionPolicy: 'Retain' });
  });

  it('has no finding of cfn-lint', async () => {
    // W3005: CDK makes a resource depend on one that it also refers to, which cfn-lint calls redundant.
    expect(await lintTemplates({ orders: JSON.stringify(template) }, ['W3005'])).toEqual([]);
  });
});

/** Resolves a value of the template. Every reference becomes the URL of a queue. */
function fillIn(value: unknown): string {
  if (typeof value === 'string') return value;
  const [separator, parts] = Object(value)['Fn::Join'] ?? [];
  return parts?.map(fillIn).join(separator) ?? 'https://127.0.0.1/123456789012/queue.fifo';
}
