import * as v from 'valibot';
import { expect, it } from 'vitest';
import { addDuration, seconds } from '../../../lib/core/time.ts';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { VirtualClock } from '../../../lib/local/time/virtual-clock.ts';
import type { AttemptReport, DevEvent } from '../../../lib/tools/dev/events.ts';
import { formatJobCounts } from '../../../lib/tools/dev/job-counts.ts';
import { Terminal } from '../../../lib/tools/dev/terminal.ts';
import { testTime } from '../../support/job-rows.ts';
import { startProject, waitUntil } from './project.ts';

function openTerminal(hasColor = false) {
  const clock = new VirtualClock(testTime(0));
  let output = '';
  const write = (_: string, text: string) => {
    output += text;
  };
  const terminal = new Terminal({
    program: 'npx --no-install lanekeeper',
    clock,
    cwd: '/shop',
    hasColor,
    getColumns: () => 12,
    write,
  });
  return {
    terminal,
    show(event: DevEvent, times = 1) {
      for (let i = 0; i < times; i++) terminal.show(event);
    },
    waitForCount() {
      clock.step(addDuration(clock.now(), seconds(30)));
    },
    /** Returns what was printed since the last call, without the times. */
    take() {
      const text = output.replaceAll(/^\d\d:\d\d:\d\d {2}|^ {10}/gm, '');
      output = '';
      return text;
    },
  };
}

const error = { id: 'TypeError.1', name: 'TypeError', text: 'TypeError: no vat' };
const outcome = (
  kind: AttemptReport['outcome'],
  fields: Partial<AttemptReport> = {},
): AttemptReport => ({
  kind: 'outcome',
  name: 'invoice',
  outcome: kind,
  text: `inv-1 ${kind}`,
  ...fields,
});

it('prints a command that works for a group whose key begins with a dash', () => {
  const { show, take } = openTerminal();

  show(outcome('blocked', { error, group: '-100123' }));

  expect(take()).toContain(': npx --no-install lanekeeper groups retry -- invoice -100123\n');
});

it('shows the inbox id of a duplicate that it has skipped', async () => {
  await using project = await startProject(`
    const inbox = { id: ({ body }) => body.split('/')[0] };
    export default { queues: [defineQueue({ name: 'own', parse: String, inbox, async handle() {} })] };`);
  const { show, take } = openTerminal();

  for (const body of ['order-7_paid/1', 'order-7_paid/2']) await project.send('own.fifo', body);
  await waitUntil(() => project.getEvents('outcome').length === 2);

  for (const event of project.getEvents('outcome')) show(event);
  expect(take()).toMatch(
    /\nown +message \S+ is a duplicate \(inbox id order-7_paid\), and was skipped\n$/,
  );
});

it("says once that a closed tenant's message was dropped", async () => {
  await using project = await startProject(`
    import * as v from 'valibot';
    import { tenantAction } from 'lanekeeper';
    const sync = defineJob({ name: 'sync', input: v.null(), tenant: () => 'acme', async run() {} });
    async function handle({ body }, { jobs }) {
      if (body === 'a-next') return;
      await jobs.submit(tenantAction, { key: 'close', input: { tenant: 'acme', action: 'close' } });
      while ((await jobs.getTenant('acme')).status === 'open') await new Promise((go) => setTimeout(go, 50));
      await jobs.submit(sync, { key: body, input: null });
    }
    const own = defineQueue({ name: 'own', parse: String, tenant: () => 'acme', uses: [sync, tenantAction], handle });
    export default { jobs: [sync], queues: [own] };`);
  const listOutcomes = () => project.getEvents('outcome').filter(({ name }) => name === 'own');

  for (const body of ['a-late', 'a-next']) await project.send('own.fifo', body);
  await waitUntil(() => listOutcomes().some(({ outcome }) => outcome === 'succeeded'));

  expect(listOutcomes().map(({ text }) => text)).toEqual([
    expect.stringContaining('was dropped, because its tenant is closed'),
    expect.stringContaining('succeeded'),
  ]);
});

it('says how jobs and messages have ended, with only the frames of the user’s code', async () => {
  await using project = await startProject(`
    import * as v from 'valibot';
    import { days, hours, permanent } from 'lanekeeper';
    function addTax() { throw new TypeError('no vat'); }
    async function handle({ body }) {
      if (body === 'bad') throw permanent('no-stock', 'nothing is left');
    }
    async function run(job) {
      await handle({ body: job.key });
      if (job.key === 'slow') await job.sleep('pause', days(3));
      if (job.key === 'step') await job.step('tax', async () => addTax());
    }
    const group = { key: () => 'seller 7', onFailure: 'block' };
    export default {
      jobs: [
        defineJob({ name: 'order', input: v.null(), retry: { maxAttempts: 1 }, run }),
        defineJob({ name: 'payout', input: v.null(), group, run }),
        defineJob({ name: 'invoice', input: v.null(), retry: { baseDelay: hours(1), maxDelay: hours(1) }, run: async () => addTax() }),
      ],
      queues: [defineQueue({ name: 'own', parse: String, handle })],
    };`);
  const { show, take } = openTerminal();
  const jobs = createJobs(project.backend);
  const input = v.null();
  const group = { key: () => 'seller 7', onFailure: 'block' } as const;
  const define = (name: string) => defineJob({ name, input, run: async () => {} });
  const payout = defineJob({ name: 'payout', input, group, run: async () => {} });

  const actions = [
    ...['good', 'slow', 'step'].map(
      (key) => () => jobs.submit(define('order'), { key, input: null }),
    ),
    () => jobs.submit(payout, { key: 'bad', input: null }),
    () => project.send('own.fifo', 'bad'),
    () => project.send('own.fifo', 'good'),
    () => jobs.submit(define('invoice'), { key: 'inv-1', input: null }),
  ];
  for (const [index, act] of actions.entries()) {
    await act();
    await waitUntil(() => project.getEvents('outcome').length > index);
  }

  for (const event of project.getEvents('outcome').slice(0, actions.length)) show(event);
  const text = take()
    .replaceAll(/ in [\d.]+ \w+/g, ' in TIME')
    .replaceAll(/message \S+/g, 'message ID')
    .replaceAll(
      /^ {2}at .*?\.lanekeeper\/test-\w+\/(.*?):\d+:\d+\)?\n( {2}at .*config\.mjs.*\n)*/gm,
      '  at $1\n',
    );
  expect(text.split('\n')).toEqual([
    'order     good succeeded in TIME',
    'order     slow continues in TIME',
    'order     step failed with TypeError',
    'TypeError: no vat',
    '  at lanekeeper.config.mjs',
    'payout    bad failed with no-stock, and blocks group seller 7',
    'no-stock: nothing is left',
    "To continue: npx --no-install lanekeeper groups retry payout 'seller 7'",
    'own       message ID became a dead letter',
    'no-stock: nothing is left',
    'own       message ID succeeded in TIME',
    'invoice   inv-1 will retry in TIME (attempt 1 of 6)',
    'TypeError: no vat',
    '  at lanekeeper.config.mjs',
    '',
  ]);
  expect(project.getEvents('output')).toEqual([]);
  await expect
    .poll(() => formatJobCounts(project.backend.store, ['order', 'payout', 'invoice']))
    .toBe('1 retrying, 2 failed, 1 blocked group');
});

it('prints an error once and counts its repeats, until a reload', () => {
  const { show, take, waitForCount } = openTerminal();

  show(outcome('retrying', { error }), 58);
  show(outcome('failed', { error }), 12);
  show(outcome('blocked', { error, group: 'ada' }));
  waitForCount();
  show({ kind: 'reloaded', files: ['/shop/a.ts'], added: ['b'], removed: [], environment: {} });
  show(outcome('failed', { error }));

  expect(take().split('\n')).toEqual([
    'invoice   inv-1 retrying',
    'TypeError: no vat',
    'invoice   inv-1 blocked',
    'To continue: npx --no-install lanekeeper groups retry invoice ada',
    'invoice   57 more attempts and 12 failed jobs with that TypeError',
    'reloaded  a.ts, added b',
    'invoice   inv-1 failed',
    'TypeError: no vat',
    '',
  ]);
});

it('counts successes after the first five, until they have paused', () => {
  const { show, take, waitForCount } = openTerminal();
  const line = 'invoice   inv-1 succeeded\n';

  show(outcome('succeeded'), 145);
  waitForCount();
  expect(take()).toBe(`${line.repeat(5)}invoice   140 succeeded\n`);

  waitForCount();
  show(outcome('succeeded'));
  expect(take()).toBe(line);
});

it('keeps the last line below all output, and lets no key change the colours', () => {
  const { terminal, show, take } = openTerminal(true);
  const lastLine = '\u001b[2m150 retryin\u001b[22m';
  terminal.setLastLine('150 retrying');

  show({ kind: 'output', stream: 'stdout', line: 'hello' });
  expect(take()).toBe(`${lastLine}\r\u001b[Khello\n${lastLine}`);

  show(outcome('failed', { text: '\u001b[0m' }));
  expect(take()).toContain('\u001b[31m\\u001b[0m\u001b[39m\n');
});
