// Runs payouts.config.ts behind each source of the console, and on a manual clock.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { seconds } from 'lanekeeper';
import { expect, vi } from 'vitest';
import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { toMessageGroupId } from '../../../../lib/core/stored/message-ids.ts';
import type { Answer } from '../../../../lib/tools/console/answer.ts';
import { startConsoleServer } from '../../../../lib/tools/console/server.ts';
import type { JobDetails, JobSummary } from '../../../../lib/tools/operations/jobs/views.ts';
import type { QueueView } from '../../../../lib/tools/operations/queues/views.ts';
import { startRunningStack } from '../../../aws/support/running-stack.ts';
import { runCli, spawnCli } from '../../../support/cli.ts';
import { startLocalSource } from '../../../support/local-source.ts';
import { post, serveOnManualClock } from './open-console.ts';
import config, { definePayouts, type Input } from './payouts.config.ts';

type Send = (queue: string, group: string, body: string) => Promise<void>;

export type Payouts = ReturnType<typeof connect> & AsyncDisposable;

export async function startOnManualClock() {
  const { local, dev } = startLocalSource(
    definePayouts((duration, signal): Promise<void> => local.clock.sleep(duration, signal)),
  );
  const server = await serveOnManualClock(dev);
  const advance = (count: number) => local.clock.advance(seconds(count));
  const send: Send = (queue, group, body) =>
    local.queue(`${queue}.fifo`).send(JSON.parse(body), { group });
  return Object.assign(
    connect(server.url, send, () => advance(1)),
    {
      local,
      advance,
      async [Symbol.asyncDispose]() {
        await server[Symbol.asyncDispose]();
        await local[Symbol.asyncDispose]();
      },
    },
  );
}

export async function startDev(): Promise<Payouts> {
  const cwd = mkdtempSync(join(tmpdir(), 'console-'));
  const file = resolve('test/tools/console/browser/payouts.config.ts');
  const cli = spawnCli(['dev', '--config', file, '--workers', '1', '--no-watch'], { cwd });
  const [, url = ''] = await cli.waitForOutput(/^console +(\S+)\n/m);
  const send: Send = async (queue, group, body) => {
    const result = await runCli(['queues', 'send', queue, body, '--group', group], { cwd });
    expect(result).toMatchObject({ code: 0 });
  };
  return Object.assign(connect(url, send), {
    async [Symbol.asyncDispose]() {
      await cli.interrupt();
      rmSync(cwd, { recursive: true });
    },
  });
}

/** Starts a stack on the emulator with two consoles, of which one may write. */
export async function startDeployment() {
  const stack = await startRunningStack(config);
  const getSource = () => stack.source;
  const writable = await startConsoleServer({ getSource, canWrite: true });
  const readOnly = await startConsoleServer({ getSource, canWrite: false });
  const send: Send = async (queue, group, body) => {
    const message = { id: crypto.randomUUID(), groupId: toMessageGroupId(group), body };
    await stack.source.backend.sender.send(`queue-${queue}`, [message]);
  };
  return Object.assign(connect(writable.url, send), {
    readOnlyUrl: readOnly.url,
    async [Symbol.asyncDispose]() {
      for (const part of [writable, readOnly, stack]) await part[Symbol.asyncDispose]();
    },
  });
}

/**
 * Prepares a test through the console's own server. Each method returns when the workers have done their part.
 *
 * @param letTimePass - advances a manual clock a little
 */
function connect(url: string, send: Send, letTimePass?: () => Promise<void>) {
  async function read<Data>(path: string): Promise<Data> {
    const answer = (await (await fetch(`${url}api/${path}`)).json()) as Answer<Data>;
    expect(answer).toHaveProperty('data');
    return answer.data;
  }
  function waitFor<Result>(check: () => Promise<Result>): Promise<Result> {
    const passAndCheck = async () => {
      await letTimePass?.();
      return check();
    };
    return vi.waitFor(passAndCheck, { timeout: 90_000, interval: 20 });
  }
  const toJobPage = (key: string, name = 'payout') => `job?id=${createJobId(name, key)}`;
  const readJob = async (key: string, name?: string) =>
    (await read<JobDetails>(toJobPage(key, name))).job;
  const waitForJob = (key: string, state: Partial<JobSummary>) =>
    waitFor(async () => {
      const job = await readJob(key, state.name);
      expect(job).toMatchObject(state);
      return job;
    });
  async function act(kind: 'submit' | 'retry', request: object): Promise<void> {
    const response = await post(url, `actions/job/${kind}`, request);
    expect(await response.json()).toMatchObject({ kind: 'done' });
  }

  return {
    url,
    toJobPage,
    read,
    readJob,
    waitForJob,
    retry: ({ id }: JobSummary) => act('retry', { job: id }),
    /** Submits a payout, or a job of `state.name`, and waits until it has this state. */
    async submit(key: string, input: Partial<Input>, state: Partial<JobSummary>) {
      const { name = 'payout' } = state;
      const json = JSON.stringify({ seller: key, plan: 'succeed', note: '', ...input });
      await act('submit', { name, key, input: json });
      return waitForJob(key, state);
    },
    /** Sends a message that fails, and waits until it is a dead letter. */
    async sendPoison(group: string, note: string) {
      const count = async () => {
        const { deadLetters } = await read<QueueView>('queue?name=mails');
        return Object(deadLetters).value;
      };
      const before = await count();
      await send('mails', group, JSON.stringify({ note }));
      await waitFor(async () => expect(await count()).toBe(before + 1));
    },
  };
}
