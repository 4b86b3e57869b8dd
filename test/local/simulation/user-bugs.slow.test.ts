import { text } from 'node:stream/consumers';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineConsumer, defineJob, minutes } from '../../../lib/index.ts';
import { type SimulateSettings, simulate } from '../../../lib/local/index.ts';

/** An external system. It acts once for each idempotency key, and for every request that has none. */
class Partner {
  readonly #keys = new Set<string | symbol>();

  reset(): void {
    this.#keys.clear();
  }

  request(idempotencyKey: string | undefined): void {
    this.#keys.add(idempotencyKey ?? Symbol());
  }

  checkActedOnce(): void {
    if (this.#keys.size !== 1) throw new Error(`the partner acted ${this.#keys.size} times`);
  }
}

const partner = new Partner();

const defineEmptyJob = (name: string) => defineJob({ name, input: v.null(), async run() {} });

/** A consumer sends an email after a job. Fifteen other jobs have nothing to do. */
function createMailer(isFixed: boolean): SimulateSettings {
  const report = defineEmptyJob('report');
  const idleJobs = Array.from({ length: 15 }, (_, index) => defineEmptyJob(`idle-${index}`));
  const mailer = defineConsumer({
    name: 'mailer',
    events: report,
    handle: async (event) => partner.request(isFixed ? event.id : undefined),
  });
  return {
    jobs: [report, ...idleJobs],
    consumers: [mailer],
    seeds: 50,
    async scenario({ jobs }) {
      partner.reset();
      await jobs.submit(report, { key: 'a', input: null });
    },
    check: async () => partner.checkActedOnce(),
  };
}

function createLatePayment(isFixed: boolean): SimulateSettings {
  const pay = defineJob({
    name: 'pay',
    input: v.null(),
    sharedQueue: 'small',
    async run(job) {
      await job.sleep('cool-off', minutes(30));
      await job.step('pay', async ({ idempotencyKey }) =>
        partner.request(isFixed ? idempotencyKey : undefined),
      );
    },
  });
  return {
    jobs: [pay],
    seeds: 200,
    async scenario({ jobs }) {
      partner.reset();
      await jobs.submit(pay, { key: 'a', input: null });
    },
    check: async () => partner.checkActedOnce(),
  };
}

/** A saved step doesn't run again after a crash, so a page that it has only pushed to an array is lost. */
function createExport(isFixed: boolean): SimulateSettings {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    async run(job) {
      const pages: string[] = [];
      for (const page of ['a', 'b', 'c']) {
        if (isFixed) pages.push(await job.step(page, async () => page));
        else await job.step(page, async () => void pages.push(page));
      }
      const file = await job.writeFile('report.txt', pages.join(''), { contentType: 'text/plain' });
      return job.complete({ file });
    },
  });
  return {
    jobs: [report],
    seeds: 20,
    scenario: async ({ jobs }) => void (await jobs.submit(report, { key: 'a', input: null })),
    async check({ jobs }) {
      const job = await jobs.get(report, 'a');
      const content = job?.status === 'succeeded' && job.file && (await text(job.file.open()));
      if (content !== 'abc') throw new Error('pages are missing');
    },
  };
}

describe.each<[string, (isFixed: boolean) => SimulateSettings, string]>([
  ['a consumer without an idempotency key', createMailer, 'the partner acted 2 times'],
  [
    'a consumer in a container without an idempotency key',
    (isFixed) => ({ ...createMailer(isFixed), runOn: 'container' }),
    'the partner acted 2 times',
  ],
  [
    'a step after a wait without an idempotency key',
    createLatePayment,
    'the partner acted 2 times',
  ],
  ['steps that put their pages into an array', createExport, 'pages are missing'],
])('a simulation of %s', (_, createService, reason) => {
  it('fails with a seed that repeats, and shows only the crash that caused it', async () => {
    const broken = createService(false);

    const result = await simulate(broken);

    if (result.kind !== 'failed') throw new Error('the simulation did not find the bug');
    expect(result.reason).toBe(reason);
    expect(result.trace.match(/FAULT: \w+/g)).toEqual(['FAULT: crash']);
    expect(await simulate({ ...broken, firstSeed: result.seed, seeds: 1 })).toEqual(result);
  });

  it('passes once the bug is fixed', async () => {
    expect(await simulate(createService(true))).toMatchObject({ kind: 'passed' });
  });
});

describe('a simulation whose faults do not include crash', () => {
  it('crashes no function', async () => {
    const result = await simulate({ ...createMailer(true), faults: ['loseResponse'] });

    if (result.kind !== 'passed') throw new Error(result.reason);
    const faults = Object.keys(result.counts).filter((name) => name.startsWith('fault '));
    expect(faults).toEqual(['fault loseResponse']);
  });
});
