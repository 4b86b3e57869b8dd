import { isDeepStrictEqual } from 'node:util';
import { Duration, Stack } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { needsNestedStacks } from '../../lib/infra/lambda/nested-stacks.ts';
import { createManifest } from '../../lib/plan/manifest.ts';
import { createPlan } from '../../lib/plan/plan.ts';
import {
  createLanekeeper,
  defaultStack,
  defineEmptyJob,
  memoize,
  toProject,
  toTemplate,
} from './stacks.ts';

const owned = defineEmptyJob('copy', { tenant: () => 'acme' });

type Resources = Record<string, { Type: string; Properties: Record<string, unknown> }>;

const getTemplates = memoize(() => ({
  before: defaultStack().template.toJSON()['Resources'] as Resources,
  after: toTemplate(Stack.of(createLanekeeper({ jobs: [owned] }))).toJSON()[
    'Resources'
  ] as Resources,
}));

/** Lists the properties of a resource that differ between the templates. */
function listChanges(id: string): string[] {
  const { before, after } = getTemplates();
  const [old = {}, changed = {}] = [before[id]?.Properties, after[id]?.Properties];
  return Object.keys({ ...old, ...changed }).filter(
    (name) => !isDeepStrictEqual(old[name], changed[name]),
  );
}

describe('a stack without tenants', () => {
  it('has no resource or index for them, and may only read their rows', () => {
    const mentions = JSON.stringify(getTemplates().before).match(/tenant[^"]*/gi);

    expect([...new Set(mentions)]).toEqual([`tenant#${'?'.repeat(32)}`]);
  });
});

describe('adding the setting "tenant" to a deployed stack', () => {
  it('removes no resource, and adds only those of the built-in job', () => {
    const { before, after } = getTemplates();
    const added = Object.keys(after).filter((id) => !(id in before));

    expect(Object.keys(after)).toEqual(expect.arrayContaining(Object.keys(before)));
    expect(added).not.toEqual([]);
    expect(added.filter((id) => !id.includes('lanekeepertenant'))).toEqual([]);
  });

  it('changes only properties that CloudFormation updates without a replacement', () => {
    const changes = Object.entries(getTemplates().before).flatMap(([id, { Type }]) =>
      listChanges(id).map((name) => `${Type} ${name}`),
    );

    expect([...new Set(changes)].sort()).toEqual([
      'AWS::CloudWatch::Dashboard DashboardBody',
      'AWS::DynamoDB::Table AttributeDefinitions',
      'AWS::DynamoDB::Table GlobalSecondaryIndexes',
      'AWS::IAM::Policy PolicyDocument',
      'AWS::Lambda::Function Environment',
    ]);
  });

  it('adds one index, and updates the table before the function that queries it', () => {
    const { before, after } = getTemplates();
    const id = Object.keys(before).find((each) => each.includes('TablesJobs')) ?? '';
    const old = before[id]?.Properties as Record<string, object[]>;
    const builtIn = Object.entries(after).find(
      ([each, { Type }]) => each.includes('lanekeepertenant') && Type === 'AWS::Lambda::Function',
    );

    expect(after[id]?.Properties).toEqual({
      ...old,
      AttributeDefinitions: old['AttributeDefinitions']?.concat({
        AttributeName: 'tenantKey',
        AttributeType: 'S',
      }),
      GlobalSecondaryIndexes: old['GlobalSecondaryIndexes']?.concat({
        IndexName: 'tenant',
        KeySchema: [
          { AttributeName: 'tenantKey', KeyType: 'HASH' },
          { AttributeName: 'incarnation', KeyType: 'RANGE' },
        ],
        Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['closure'] },
      }),
    });
    expect(JSON.stringify(builtIn)).toContain(`{"Ref":"${id}"}`);
  });

  it("neither lowers the other functions' concurrency, nor moves them into nested stacks", () => {
    const others = Array.from({ length: 29 }, (_, i) => defineEmptyJob(`job${i}`));
    const plan = createPlan(toProject({ jobs: [owned, ...others] }));
    const stack = Stack.of(createLanekeeper({ jobs: [owned, ...others], consumers: [] }));

    expect(createManifest(plan).functions).toMatchObject({
      'job-copy': { mapping: { maximumConcurrency: 900 / 30 } },
      'job-lanekeeper-tenant': { mapping: { maximumConcurrency: 10 } },
    });
    expect(needsNestedStacks(plan)).toBe(false);
    expect(Object.keys(toTemplate(stack).toJSON()['Resources']).length).toBeLessThan(500);
  });
});

it("Terraform's manifest has the index, and lets callers query it, only in an app with tenants", () => {
  const [without, withTenants] = [defineEmptyJob('copy'), owned].map((job) => {
    const { tables, callers } = createManifest(createPlan(toProject({ jobs: [job] })));
    return [tables['jobs']?.indexes.at(-1)?.name, JSON.stringify(callers).includes('index/tenant')];
  });

  expect(without).toEqual(['errors', false]);
  expect(withTenants).toEqual(['tenant', true]);
});

it("the built-in job's function takes props, except for its size", () => {
  const create = (props: object) => () =>
    createLanekeeper({ jobs: [owned], functions: { 'lanekeeper-tenant': props } });

  expect(create({ maxConcurrency: 30 })).not.toThrow();
  expect(create({ timeout: Duration.minutes(5) })).toThrow(
    /timeout can't be changed.*Remove the prop/,
  );
});
