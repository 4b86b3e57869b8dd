import { describe, expect, it } from 'vitest';
import type { Stage } from '../../infra/common.ts';
import { ShopStack } from '../../infra/shop-stack.ts';
import { listPermissions } from './permissions.ts';
import { createApp, memoize, toTemplate } from './stacks.ts';

const synthesizeOnce = (stage: Stage) =>
  memoize(() => toTemplate(new ShopStack(createApp(), 'Shop', { stage, environment: {} })));

const templates = {
  prod: synthesizeOnce('prod'),
  dev: synthesizeOnce('dev'),
};

describe('the shop’s stack', () => {
  it.each<[Stage, string, { alarms: boolean; dashboards: number }]>([
    ['prod', 'alarms and a dashboard', { alarms: true, dashboards: 1 }],
    ['dev', 'no monitoring', { alarms: false, dashboards: 0 }],
  ])('in the stage %s has %s', (stage, _, expected) => {
    const template = templates[stage]();
    const count = (type: string) => Object.keys(template.findResources(type)).length;

    expect({
      alarms: count('AWS::CloudWatch::Alarm') > 0,
      dashboards: count('AWS::CloudWatch::Dashboard'),
    }).toEqual(expected);
  });

  it.each<[Stage, string, boolean]>([
    ['prod', 'Retain', true],
    ['dev', 'Delete', false],
  ])(
    'has a catalogue table in %s, with backups and a time to live (%s)',
    (stage, policy, isProtected) => {
      templates[stage]().hasResource('AWS::DynamoDB::Table', {
        DeletionPolicy: policy,
        Properties: {
          KeySchema: [
            { AttributeName: 'pk', KeyType: 'HASH' },
            { AttributeName: 'sk', KeyType: 'RANGE' },
          ],
          TimeToLiveSpecification: { AttributeName: 'ttl', Enabled: true },
          PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
          DeletionProtectionEnabled: isProtected,
        },
      });
      const tables = templates[stage]().findResources('AWS::DynamoDB::Table');
      expect(Object.keys(tables).filter((id) => id.includes('Tablecatalogue'))).toHaveLength(1);
    },
  );

  it('leaves nothing behind when the stage dev is destroyed, not even a log group that Lambda creates', () => {
    const { Resources } = templates.dev().toJSON();
    const kept = Object.keys(Resources).filter((id) => {
      const { Type, DeletionPolicy = 'Delete', Properties } = Resources[id];
      const createsLogGroup =
        Type === 'AWS::Lambda::Function' && !Properties.LoggingConfig?.LogGroup;
      return DeletionPolicy !== 'Delete' || createsLogGroup;
    });

    expect(kept).toEqual([]);
  });

  it('lets the catalogue consumer read jobs, but write only its own table', () => {
    const permissions = listPermissions(templates.dev())['ConsumercatalogueFunctionRole'] ?? [];

    expect(
      permissions.filter((permission) => / on (TablesJobs|Tablecatalogue)/.test(permission)),
    ).toEqual([
      'dynamodb:ConditionCheckItem on Tablecatalogue',
      'dynamodb:DeleteItem on Tablecatalogue',
      'dynamodb:GetItem on Tablecatalogue',
      'dynamodb:GetItem on TablesJobs',
      'dynamodb:PutItem on Tablecatalogue',
      'dynamodb:Query on Tablecatalogue',
      'dynamodb:Scan on Tablecatalogue',
      'dynamodb:UpdateItem on Tablecatalogue',
    ]);
  });
});
