import { aws_iam as iam, Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { mapValues } from '../../../lib/core/values/json.ts';
import { days, defineQueue, hours } from '../../../lib/index.ts';
import { createManifest } from '../../../lib/plan/manifest.ts';
import { createPlan } from '../../../lib/plan/plan.ts';
import { createPostgres } from '../../../lib/postgres/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { fillPlaceholders } from '../../support/placeholders.ts';
import { formatValue, listPermissions } from '../permissions.ts';
import {
  createLanekeeper,
  defineEmptyConsumer,
  defineEmptyJob,
  memoize,
  ownTable,
  toProject,
  toTemplate,
} from '../stacks.ts';

const defineSharingJobs = (count: number, runOn: 'lambda' | 'container') =>
  Array.from({ length: count }, (_, index) =>
    defineEmptyJob(`mail${index}`, { runOn, sharedQueue: 'mail' }),
  );

describe("a container's variables", () => {
  const runOn = 'container';
  const postgres = createPostgres(
    { connect: () => expect.unreachable(), targets: { orders: v.string() }, runOn },
    createTestBackend(),
  );
  const copy = defineEmptyJob('copy', {
    runOn,
    timeout: hours(11),
    retention: days(3),
    group: () => 'all',
    limit: { concurrency: 2 },
    uses: [ownTable],
  });
  const config = {
    postgres,
    jobs: [copy, ...defineSharingJobs(11, runOn)],
    queues: [
      defineQueue({
        name: 'orders',
        runOn,
        schema: v.string(),
        uses: [copy, postgres],
        async handle() {},
      }),
    ],
    consumers: [defineEmptyConsumer('audit', { runOn })],
  };
  const plan = createPlan(toProject(config));
  const getLanekeeper = memoize(() => createLanekeeper(config));

  /** Returns the construct's value for a placeholder. `formatValue` treats a queue's URL and ARN alike, as `onAws` does. */
  function findValue(placeholder: string): string {
    const { deployment, bucket, topic, node } = getLanekeeper();
    const [kind = '', id = ''] = placeholder.split('.');
    const worker = deployment.workers.find(({ planned }) => planned.id === id)?.construct;
    const values: Record<string, string | undefined> = {
      deployment: node.path,
      bucket: bucket.bucketName,
      topics: topic.topicArn,
      tables: deployment.tables[id]?.tableName,
      queues: worker?.queue.queueUrl,
      deadLetters: worker?.deadLetters.queueUrl,
    };
    return values[kind] ?? expect.unreachable(placeholder);
  }

  it.each(plan.workers)('are the same from CDK and from the manifest for $id', ({ id, name }) => {
    const lanekeeper = getLanekeeper();
    const resolve = (text: string) => formatValue(Stack.of(lanekeeper).resolve(text));

    const variables = createManifest(plan).containers[id]?.environment ?? {};
    const ofManifest = mapValues(fillPlaceholders(variables, findValue), resolve);

    expect(mapValues(lanekeeper.workerEnvironment(name), resolve)).toEqual(ofManifest);
    expect(ofManifest['LANEKEEPER_WORKER']).toBe(name);
  });
});

describe('grantWork', () => {
  it.each([
    ['lambda', true],
    ['container', false],
  ] as const)(
    'covers the stored list of queues only if the variables name it, with runOn: %s',
    (runOn, isNamed) => {
      const lanekeeper = createLanekeeper({ jobs: defineSharingJobs(11, runOn), consumers: [] });
      const stack = Stack.of(lanekeeper);
      const assumedBy = new iam.ServicePrincipal('ecs-tasks.amazonaws.com');

      lanekeeper.grantWork(new iam.Role(stack, 'Task', { assumedBy }), 'mail');

      const { Task = [] } = listPermissions(toTemplate(stack));
      expect(lanekeeper.workerEnvironment('mail')['LANEKEEPER_TARGETS']?.includes('"*"')).toBe(
        isNamed,
      );
      expect(Task.includes('s3:GetObject on ResultsBucket/settings/*')).toBe(isNamed);
    },
  );
});
