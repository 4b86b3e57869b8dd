import { Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { days, defineJob, seconds } from '../../lib/index.ts';
import { readEnvironment } from '../../lib/infra/template-values.ts';
import { formatValue, listPermissions } from './permissions.ts';
import { createLanekeeper, toTemplate } from './stacks.ts';

const empty = { input: v.null(), run: async () => {} };

describe('the jobs of a stack', () => {
  it('are known to the relay, the timer and the cleanup', async () => {
    const limit = { name: 'bank', concurrency: 3, rate: { count: 3, per: seconds(1) } };
    const jobs = [
      defineJob({ ...empty, name: 'greet' }),
      defineJob({ ...empty, name: 'payout', retention: days(30), limit }),
    ];
    const lanekeeper = createLanekeeper({ jobs });

    for (const name of ['relay', 'timer', 'cleanup']) {
      const handler = lanekeeper.function(name);
      const variable = formatValue(readEnvironment(handler)['LANEKEEPER_JOBS']);

      expect(await onAws({ jobs: JSON.parse(variable) }).readDeployedJobs?.()).toEqual({
        greet: {},
        payout: {
          retention: days(30),
          limit: { name: 'bank', concurrency: 3, interval: 1_000 / 3 },
        },
      });
    }
  });

  it('fail the synthesis if one name has two different limits', () => {
    const jobs = [1, 2].map((concurrency) =>
      defineJob({
        ...empty,
        name: `pay-${concurrency}`,
        limit: { name: 'bank', concurrency },
      }),
    );

    expect(() => createLanekeeper({ jobs })).toThrow('"bank"');
  });

  it.each([
    [10, 0],
    [11, 1],
  ])('have room for %i names, with %i objects for their settings', (length, objects) => {
    const names = Array.from({ length }, (_, index) => String(index).padEnd(64, 'x'));
    const jobs = names.map((name) => defineJob({ ...empty, name, retention: days(30) }));
    const Names = Object.fromEntries(names.map((name) => [name, 'retentionDays=30']));

    const template = toTemplate(Stack.of(createLanekeeper({ jobs })));

    template.resourcePropertiesCountIs('Custom::LanekeeperSettings', { Names }, objects);
    expect(
      listPermissions(template)['CleanupFunctionRole']?.includes(
        's3:GetObject on ResultsBucket/settings/*',
      ),
    ).toBe(objects > 0);
  });
});
