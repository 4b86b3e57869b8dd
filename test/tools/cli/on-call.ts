// A deployment in which a test can cause incidents, and an operator who pastes the commands that it prints.

import { execFileSync } from 'node:child_process';
import { onTestFinished } from 'vitest';
import * as z from 'zod';
import { fatal } from '../../../lib/core/failures/failure.ts';
import { defineJob, defineQueue, permanent, seconds } from '../../../lib/index.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { runCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

// The shell would reject or split these names without quotes. SQS allows no space in the group of a message.
export const ada = "ada's-lab";
export const awkwardKey = `Ada's "big" order`;

/** Everything fails until the test sets `world.isFixed`. `world.done` lists the work that has succeeded. */
export function startOnCall() {
  const world = { isFixed: false, done: [] as string[] };
  function work(name: string): void {
    if (!world.isFixed) throw fatal('broken', `the other service has refused ${name}. ${excuse}`);
    world.done.push(name);
  }
  const queue = { schema: z.string(), handle: async ({ body }: { body: string }) => work(body) };
  const results = defineQueue({ ...queue, name: 'results', poison: 'block' });
  const mail = defineQueue({ ...queue, name: 'mail' });
  const job = { input: z.string(), run: async ({ key }: { key: string }) => work(key) };
  const group = { key: (id: string) => id, onFailure: 'block' } as const;
  const report = defineJob({ ...job, name: 'report' });
  const payout = defineJob({ ...job, name: 'payout', group });
  const purchase = defineJob({
    name: 'purchase',
    input: z.string(),
    group: { ...group, name: 'results' },
    async run(job) {
      await job
        .step('ship', () => Promise.reject(permanent('no-stock', 'nothing is in stock')))
        .catch(() => job.step('refund', () => {}));
      work(job.key);
    },
  });
  const monthEnd = defineJob({
    name: 'month-end',
    input: z.string(),
    uses: [report],
    run: async (job) => void (await job.all('reports', report, [{ input: 'a' }])),
  });
  const jobs = { report, payout, purchase, monthEnd };
  const queues = { results, mail };
  const operator = startOperator({ jobs: Object.values(jobs), queues: Object.values(queues) });
  return { ...jobs, ...queues, world, ...operator };
}

/** Starts these jobs and queues as the stack `shop`, and stops them when the test ends. */
export function startOperator(settings: Parameters<typeof startLocalSource>[0]) {
  const started = startLocalSource(settings);
  const { local } = started;
  onTestFinished(async () => local[Symbol.asyncDispose]());
  const source: Source = { ...started.source, commandOptions: ['--stack', 'shop'] };
  const settle = () => local.clock.advance(seconds(1));

  /** Runs a line as the shell would split it, in a terminal of 80 columns, and answers each question with yes. */
  async function paste(line: string, deployment = source) {
    const words = execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' });
    const args = words.split('\0').slice(1, -1);
    let isRunning = true;
    const running = runCli(args, { source: deployment, columns: 80, ask: async () => 'y' }).finally(
      () => {
        isRunning = false;
      },
    );
    // A redrive pauses between its messages, so it needs the clock to move.
    while (isRunning && args.includes('redrive')) await settle();
    const result = await running;
    await settle();
    const commands = [...(result.stdout + result.stderr).matchAll(/^ {2}\$ (.+)$/gm)];
    return { ...result, commands: commands.map(([, command = '']) => command) };
  }
  return { local, source, settle, paste };
}

const excuse =
  'It gave a reason that is much longer than a line of the terminal, as such services often do';
