// Each combination has a config of its own, so that no job can borrow a grant that was planned for another.

import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, defineQueue, minutes, permanent, seconds } from '../../../lib/index.ts';
import { assembleParts } from '../../../lib/local/assemble.ts';
import { startEnvironment } from '../../../lib/local/start-local.ts';
import { enforceRoles, planRoles, type Roles } from './planned-roles.ts';

const limits = {
  none: undefined,
  concurrency: { concurrency: 1 },
  'fast rate': { concurrency: 2, rate: { count: 2, per: seconds(1) } },
  'slow rate': { rate: { count: 1, per: seconds(10) } },
};

const choices = {
  runOn: ['lambda', 'container'],
  schedule: ['none', 'skip', 'queue'],
  group: [false, true],
  limit: Object.keys(limits) as (keyof typeof limits)[],
  children: [false, true],
} as const;

type Combination = { readonly [Name in keyof typeof choices]: (typeof choices)[Name][number] };

const combinations = Object.entries(choices).reduce<object[]>(
  (partial, [name, values]) =>
    partial.flatMap((each) => values.map((value) => ({ ...each, [name]: value }))),
  [{}],
) as Combination[];

describe('the planned roles', () => {
  it.each(combinations)(
    'allow every request on $runOn with schedule $schedule, group $group, limit $limit and children $children',
    async (combination) => {
      const { denied, statuses } = await run(combination);

      expect(denied).toEqual([]);
      const scheduledRuns = combination.schedule === 'none' ? [] : ['succeeded', 'succeeded'];
      expect(statuses).toEqual([
        'cancelled',
        'succeeded',
        'succeeded',
        'succeeded',
        ...scheduledRuns,
      ]);
    },
  );

  it.each([
    ['schedules', 'limit#', 'dynamodb:PutItem on jobs limit#order#'],
    ['job-order', 'children#', 'dynamodb:PutItem on jobs children#order-'],
    ['relay', 'job-part', 'sqs:SendMessage on job-part'],
    ['api', 'inputs/', 's3:PutObject on inputs/order-'],
  ])('are enforced: %s is denied without its grant for %s', async (name, grant, request) => {
    const removeGrant = (roles: Roles): Roles => {
      const statements = JSON.stringify(roles[name]?.statements).replaceAll(`"${grant}`, '"other');
      return {
        ...roles,
        [name]: roles[name] && { ...roles[name], statements: JSON.parse(statements) },
      };
    };

    const { denied } = await run(
      { runOn: 'lambda', schedule: 'skip', group: false, limit: 'concurrency', children: true },
      removeGrant,
    );

    expect(denied).toContainEqual(
      expect.stringContaining(`the role of ${name} doesn't allow ${request}`),
    );
  });
});

async function run(combination: Combination, changeRoles = (roles: Roles) => roles) {
  const { order, config } = defineShop(combination);
  const denied: string[] = [];
  const wrapBackend = enforceRoles(changeRoles(planRoles(config)), (text) => denied.push(text));
  await using local = startEnvironment<string>(assembleParts(config, { wrapBackend }));

  await local.queue('api.fifo').send('submit', { group: 'a' });
  await local.clock.advance(minutes(10));
  await local.queue('api.fifo').send('change', { group: 'a' });
  await local.clock.advance(minutes(15));

  const views = await local.jobs.list(order).toArray();
  return { denied, statuses: views.map(({ status }) => status).sort() };
}

/** Inputs and values of this size are stored in S3. */
const large = 'x'.repeat(20_000);

/** An `order` and its children each have the group and the limit. The queue `api` submits and changes orders. */
function defineShop({ runOn, schedule, group, limit, children }: Combination) {
  const common = {
    input: v.string(),
    runOn,
    notifications: { go: v.null() },
    ...(group && { group: () => 'ada' }),
    ...(limits[limit] && { limit: limits[limit] }),
  };
  const part = defineJob({
    ...common,
    name: 'part',
    async run(job) {
      if (job.input === 'fail') throw permanent('asked', 'the input asks for it');
      if (job.input === 'wait') await job.waitFor('go', { timeout: minutes(1) });
    },
  });
  // Two scheduled runs are due at the same time, so one finds the group and the limit free, and the other has to
  // wait.
  const nightly = schedule !== 'none' && { cron: '3 0 * * *', overlap: schedule, input: large };
  const order = defineJob({
    ...common,
    name: 'order',
    uses: children ? [part] : [],
    ...(nightly && { schedules: { first: nightly, second: nightly } }),
    async run(job) {
      if (job.input === 'fail') throw permanent('asked', 'the input asks for it');
      if (job.input === 'wait') await job.waitFor('go', { timeout: minutes(60) });
      await job.step('load', () => large);
      await job.sleep('pause', seconds(5));
      const file = await job.writeFile('receipt.txt', 'paid', { contentType: 'text/plain' });
      if (!children) return job.complete({ file });

      const key = (name: string) => `${job.key}-${name}`;
      const parts = [{ input: large }, { key: key('failed'), input: 'fail' }];
      await job.all('parts', part, parts, { allowFailures: true });
      await job.submit(
        'more',
        part,
        ['a', 'b'].map((name) => ({ key: key(name), input: 'wait' })),
      );
      await job.step('change', async () => {
        await job.jobs.notify(part, key('a'), { name: 'go', id: 'a', data: null });
        await job.jobs.cancel(part, key('b'));
        await job.jobs.retry(part, key('failed'), { input: large });
        await job.jobs.list(part, { status: 'waiting' }).toArray();
      });
      const receipt = await job.writeFile('parts.txt', 'sent', { contentType: 'text/plain' });
      return job.complete({
        file: receipt,
        writes: [{ submit: part, key: key('last'), input: large }],
      });
    },
  });
  const api = defineQueue({
    name: 'api',
    schema: v.string(),
    runOn,
    uses: [order],
    async handle({ body }, { jobs }) {
      if (body === 'submit') {
        await jobs.submit(order, { key: 'plain', input: large });
        await jobs.submitMany(order, [
          { key: 'retried', input: 'fail' },
          { key: 'notified', input: 'wait' },
          { key: 'cancelled', input: 'wait' },
        ]);
        return;
      }
      await jobs.cancel(order, 'cancelled');
      await jobs.notify(order, 'notified', { name: 'go', id: 'a', data: null });
      await jobs.retry(order, 'retried', { input: large });
      await jobs.list(order, { status: 'waiting' }).toArray();
    },
  });
  return { order, config: { jobs: [order, part], queues: [api] } };
}
