import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { addDuration, minutes } from '../../../lib/core/time.ts';
import { VirtualClock } from '../../../lib/local/time/virtual-clock.ts';
import { watchSources } from '../../../lib/tools/dev/watch.ts';
import { testTime } from '../../support/job-rows.ts';

let folder = '';
const watchers: AsyncDisposable[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lanekeeper-watch-'));
  for (const name of ['sub', 'node_modules', 'cdk.out', '.lanekeeper'])
    mkdirSync(join(folder, name));
  for (const path of ['config.ts', 'sub/a.ts']) write(path);
});
afterEach(async () => {
  for (const watcher of watchers.splice(0)) await watcher[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const write = (path: string): void => appendFileSync(join(folder, path), '1');
const createFolder = (path: string): void =>
  void mkdirSync(join(folder, path), { recursive: true });
const remove = (path: string): void => rmSync(join(folder, path), { recursive: true });
const move = (source: string, target: string): void =>
  renameSync(join(folder, source), join(folder, target));

async function startWatcher(root = folder) {
  const clock = new VirtualClock(testTime(0));
  let reports = 0;
  /** Gives the file events real time to arrive, and then lets the debounce delay pass. */
  const countReports = async () => {
    for (let i = 0; i < 30; i++) await sleep(10);
    while (clock.step(addDuration(clock.now(), minutes(1))));
    return reports;
  };
  const watcher = await watchSources(
    root,
    clock,
    () => reports++,
    (error) => expect.unreachable(String(error)),
  );
  watchers.push(watcher);
  return {
    add: watcher.add,
    poll: watcher.poll,
    countReports,
    close: () => watcher[Symbol.asyncDispose](),
    /** Waits for this number of reports in total, and checks that no further one follows. */
    async expectReports(count: number): Promise<void> {
      await expect.poll(countReports, { timeout: 30_000 }).toBe(count);
      expect(await countReports()).toBe(count);
    },
  };
}

describe('the source watcher', () => {
  it('reports nothing if no file changes', async () => {
    const watcher = await startWatcher();

    await watcher.expectReports(0);
  });

  it.each([
    ['is written', () => write('config.ts')],
    ['is written in a folder', () => write('sub/a.ts')],
    ['is created', () => write('sub/new.ts')],
    ['has JSX', () => write('sub/mail.tsx')],
    ['is deleted', () => remove('sub/a.ts')],
    ['is moved', () => move('sub/a.ts', 'a.ts')],
    ['is touched', () => utimesSync(join(folder, 'config.ts'), 1, 1)],
    ['is moved with its folder', () => move('sub', 'other')],
    [
      'is created in new folders',
      () => {
        createFolder('new/deep');
        write('new/deep/a.ts');
      },
    ],
  ])('reports a file that %s right after its start', async (_, change) => {
    const watcher = await startWatcher();

    change();

    await watcher.expectReports(1);
  });

  it('reports each of several changes once', async () => {
    const watcher = await startWatcher();
    for (const expected of [1, 2, 3]) {
      write('sub/a.ts');
      await watcher.expectReports(expected);
    }

    createFolder('later');
    await watcher.expectReports(3);
  });

  it('reports changes in a folder that replaced one of the same name', async () => {
    const watcher = await startWatcher();
    remove('sub');
    createFolder('sub');
    await watcher.expectReports(1);

    write('sub/a.ts');

    await watcher.expectReports(2);
  });

  it('reports changes if the watched folder is a symbolic link', async () => {
    symlinkSync(join(folder, 'sub'), join(folder, 'link'), 'junction');
    const watcher = await startWatcher(join(folder, 'link'));

    write('sub/a.ts');

    await watcher.expectReports(1);
  });

  it('reports an added file outside its folder', async () => {
    const watcher = await startWatcher(join(folder, 'sub'));

    watcher.add(join(folder, 'config.ts'));

    await watcher.expectReports(0);
    const writeAndCount = () => {
      write('config.ts');
      return watcher.countReports();
    };
    await expect.poll(writeAndCount, { timeout: 30_000 }).toBeGreaterThan(0);
  });

  it('reports nothing for a .env that is missing, or is a folder of Python', async () => {
    const watcher = await startWatcher();
    watcher.poll(join(folder, '.env'));
    await watcher.expectReports(0);

    createFolder('.env');
    write('.env/pyvenv.cfg');

    await watcher.expectReports(0);
  });

  it('ignores hidden files, dependencies and files that are not code', async () => {
    const watcher = await startWatcher();
    for (const path of [
      'notes.txt',
      '.hidden.ts',
      'node_modules/a.ts',
      'cdk.out/a.json',
      '.lanekeeper/a.ts',
    ])
      write(path);
    createFolder('empty/deep');

    await watcher.expectReports(0);
  });

  it('reports nothing after it is closed, not even a pending change', async () => {
    const watcher = await startWatcher();
    write('config.ts');
    await sleep(50);

    await watcher.close();
    write('sub/a.ts');

    await watcher.expectReports(0);
  });
});
