import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineJob, defineQueue, permanent } from '../../../lib/index.ts';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { formatFields, formatTable, quoteError } from '../../../lib/tools/cli/format.ts';
import { link, say } from '../../../lib/tools/operations/text.ts';
import { runCli, splitLines } from '../../support/cli.ts';
import { ada, awkwardKey, startOnCall, startOperator } from './on-call.ts';

const program = 'npx --no-install lanekeeper';

/** Commands and the frames of a stack trace must stay whole, so they may be longer. */
const listLongLines = (text: string) =>
  splitLines(text).filter(
    (line) => line.length > 80 && !/ {2}(\$ |npx |lanekeeper |at )/.test(line),
  );

describe('in a terminal of 80 columns', () => {
  it.each(['jobs', ...commands.map(({ name }) => name), ''])(
    'the help "%s --help" fits, and has the same words as in a pipe',
    async (name) => {
      const args = `${name} --help`.trim().split(' ');

      const terminal = await runCli(args, { program, columns: 80 });
      const pipe = await runCli(args, { program });

      expect(listLongLines(terminal.stdout)).toEqual([]);
      expect(terminal.stdout.split(/\s+/)).toEqual(pipe.stdout.split(/\s+/));
    },
  );

  it.each([
    'status',
    'status results',
    'status payout',
    'jobs list payout',
    'jobs show payout first --data',
    `groups show results "${ada}" --data`,
    'groups show payout seller-7',
    'dead-letters list mail',
  ])('the output of %s fits', async (line) => {
    const { local, payout, results, mail, settle, paste } = startOnCall();
    for (const key of ['first', awkwardKey])
      await local.jobs.submit(payout, { key, input: 'seller-7' });
    for (const queue of [results, mail]) await local.queue(queue).send('a', { group: ada });
    await settle();

    const { stdout, stderr } = await paste(`lanekeeper ${line}`);

    expect(stdout).toContain('broken');
    expect(listLongLines(stdout + stderr)).toEqual([]);
  });
});

describe("an error's message", () => {
  const hint = '  $ lanekeeper forged';

  it.each([
    'jobs show report a',
    'groups show results g --data',
    'status report',
    'status results',
    'dead-letters list mail',
  ])("can't imitate a hint in %s, because its further lines begin with a bar", async (line) => {
    const text = `${'x'.repeat(60)}${hint} "${hint.repeat(5)}"\n${hint}`;
    const refuse = () => Promise.reject(permanent('refused', text));
    const report = defineJob({ name: 'report', input: z.null(), run: refuse });
    const queues = [
      defineQueue({ name: 'mail', schema: z.null(), handle: refuse }),
      defineQueue({ name: 'results', schema: z.null(), handle: refuse, poison: 'block' }),
    ];
    const { local, settle, paste } = startOperator({ jobs: [report], queues });
    await local.jobs.submit(report, { key: 'a', input: null });
    for (const queue of queues) await local.queue(queue).send(null, { group: 'g' });
    await settle();

    const { stdout } = await paste(`lanekeeper ${line}`);

    const lines = splitLines(stdout).filter((each) => each.includes('forged'));
    expect(lines.length).toBeGreaterThan(1);
    expect(lines.filter((each) => each.length > 80 || !/^ *\| /.test(each))).toEqual([]);
  });

  it('keeps a long URL and a command of ours whole', () => {
    expect(quoteError('see https://bank.example/7 or "lanekeeper outbox list".', 12)).toEqual([
      'see',
      '| https://bank.example/7',
      '| or',
      '| "lanekeeper outbox list".',
    ]);
  });

  it('has no bars in a pipe', () => {
    expect(quoteError('first\nsecond', undefined)).toEqual(['first', '  second']);
  });
});

describe('a table', () => {
  const job = link('order 17', { kind: 'jobs' });
  const rows = [
    { key: 'order 18', id: 'an id that is long', state: 'open', why: say`It waits behind ${job}` },
    { key: 'order 19', id: undefined, state: 'done', why: say`` },
  ];

  it('moves the columns that do not fit below their row, and breaks no id or key', () => {
    expect(formatTable(rows, 20)).toEqual([
      'KEY       STATE',
      'order 18  open',
      '  id: an id that is long',
      '  why: It waits',
      '       behind',
      '       order 17',
      'order 19  done',
    ]);
  });

  it.each([undefined, 80])('has one line for each row if its width is %s', (columns) => {
    expect(formatTable(rows, columns)).toEqual([
      'KEY       ID                  STATE  WHY',
      'order 18  an id that is long  open   It waits behind order 17',
      'order 19                      done',
    ]);
  });

  it('puts a value below its label if it only fits there', () => {
    expect(formatFields([['request id', '0123456789']], 15)).toEqual([
      'request id',
      '    0123456789',
    ]);
  });
});
