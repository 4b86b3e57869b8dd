import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { Report } from '../../../scripts/demo/report.ts';
import { writeAtomically } from '../../../scripts/demo/save.ts';
import { withoutProgress } from '../../support/cli.ts';

const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-demo-'));
afterAll(() => rmSync(folder, { recursive: true }));

const runDemo = (...args: string[]) =>
  spawnSync(process.execPath, ['--conditions=lanekeeper-source', 'scripts/demo/main.ts', ...args], {
    encoding: 'utf8',
  });

const createFile = (name: string, text: string): string => {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
};

describe('the demo', () => {
  it('keeps shipments and payouts in order, and completes thirteen exports and their catalogue despite the faults', () => {
    const out = join(folder, 'out');
    const { stdout, stderr, status } = runDemo('--json', '--out', out);
    const report = JSON.parse(stdout) as Report;

    expect([status, withoutProgress(stderr)]).toEqual([0, '']);
    expect(report.jobs).toHaveLength(13);
    expect(new Set(report.jobs.map(({ groupId }) => groupId)).size).toBe(4);
    for (const job of report.jobs) {
      expect(job).toMatchObject({ status: 'succeeded' });
      expect(job.generation).toBeLessThanOrEqual(job.key === 'flights-birds' ? 3 : 2);
      expect(job.events.map(({ id, type }) => `${id.split(':').at(-1)} ${type}`)).toEqual(
        job.key === 'flights-birds'
          ? ['1 export.failed', '2 export.succeeded']
          : ['1 export.succeeded'],
      );
    }
    expect(report.jobs.find(({ key }) => key === 'films-all')?.result?.rows).toBe(3_201);
    expect(report).toMatchObject({
      shipments: { shipped: ['bob-1', 'bob-2', 'ada-1', 'ada-2'] },
      payouts: { paid: ['bob-1', 'ada-1', 'ada-2'] },
      refusedWrites: [{ action: 'complete', generation: 1, currentGeneration: 2 }],
      orphans: { deleted: 1, left: 0 },
      publishedEvents: 14,
      // One job message is delivered twice, and the messages of the crashed and the frozen worker return after their
      // jobs' retries.
      duplicates: { submissions: 13, jobMessages: 3, events: 1 },
      catalogue: { exports: 13, differences: [], filledGaps: 1, staleEvents: 1, crashes: 1 },
    });
    expect(report.catalogue.duplicateEvents).toBeGreaterThanOrEqual(2);
    expect(report.catalogue.totals).toContainEqual({
      groupId: 'queue:films',
      exports: 4,
      rows: 6_778,
    });
    expect(readdirSync(out)).toHaveLength(13);
    const films = readFileSync(join(out, 'films-all.csv'), 'utf8');
    expect(films.split('\r\n')[0]).toContain('Title,US Gross');
  });

  it('prints a repeated line once with its count, and says that it has dropped an event itself', () => {
    const lines = runDemo().stdout.split('\n');

    expect(lines.filter((line) => line.includes('starts a job.'))).toEqual([
      '     0  A message in the queue starts a job. (13 times in all)',
    ]);
    expect(lines).toContainEqual(expect.stringContaining('the demo has dropped an event'));
  });

  it('explains why your file is malformed, and keeps its catalogue correct with another seed', () => {
    const { status, stdout } = runDemo(
      '--seed',
      '2',
      '--input',
      createFile('broken.json', '[{"a":1},{"a":'),
    );

    expect(status).toBe(1);
    expect(stdout).toMatch(/your-file failed: .*dataset-malformed/);
    expect(stdout).toMatch(
      /ada-1: fails.*ada-1 and ada-2 wait in the queue.*ada-2: waits behind ada-1.*ada-1: its worker has crashed.*ada-2: is paid/s,
    );
    expect(stdout).toContain('flights-birds: fails as planned');
    expect(stdout).toContain('your-file: fails with dataset-malformed');
    expect(stdout).toContain('✗ 13 of 14 jobs have one result each');
    expect(stdout).toContain('The catalogue is correct: its 13 exports and 4 totals match');
  });

  it('exports your own file', () => {
    const { stdout } = runDemo(
      '--json',
      '--input',
      createFile('mine.ndjson', '{"a":1}\n{"a":2}\n'),
    );

    const { jobs } = JSON.parse(stdout) as Report;
    expect(jobs.find(({ groupId }) => groupId === 'queue:yours')).toMatchObject({
      result: { rows: 2 },
    });
  });

  it.each([
    [['--input', '/nowhere/mine.csv'], 'must be a readable file, got "/nowhere/mine.csv"'],
    [['--seed', 'x'], '--seed must be an integer of 0 or more, got "x"'],
    [['--oout', 'x'], "Unknown option '--oout'"],
  ])('rejects %j without a stack trace', (args, message) => {
    const { status, stdout, stderr } = runDemo(...args);

    expect(status).toBe(2);
    expect(stdout).toBe('');
    expect(stderr).toContain(message);
    expect(stderr).not.toContain('    at ');
  });
});

describe('a file that the demo writes', () => {
  it('is removed if the disk is full', async () => {
    const path = join(folder, 'full.csv');
    symlinkSync('/dev/full', `${path}.part`);
    async function* bytes() {
      yield new Uint8Array(1024);
    }

    await expect(writeAtomically(path, bytes())).rejects.toMatchObject({ code: 'ENOSPC' });

    expect(existsSync(path)).toBe(false);
    expect(existsSync(`${path}.part`)).toBe(false);
  });
});
