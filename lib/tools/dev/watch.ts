import { realpathSync, type Stats, unwatchFile, watchFile } from 'node:fs';
import { basename, relative, sep } from 'node:path';
import { watch } from 'chokidar';
import type { Clock } from '../../core/ports/clock.ts';
import { addDuration, milliseconds } from '../../core/time.ts';

/** Editors save a file in several steps, so a change is reported only after this long without another one. */
const debounceDelay = milliseconds(150);

const pollInterval = milliseconds(250);

const ignoredFolders: readonly string[] = [
  'node_modules',
  'dist',
  'cdk.out',
  'coverage',
  'reports',
];

export interface SourceWatcher extends AsyncDisposable {
  /** Watches this file even if it is outside the folder or in an ignored one, such as `dist`. */
  add(file: string): void;
  /** Watches a file of any name, which may not exist yet, or be a link to another one. */
  poll(file: string): void;
}

/**
 * Reports changes of the source files below a folder, from the moment that the promise resolves.
 *
 * `onError` receives only the first error, because a limit of the operating system causes one for every folder.
 */
export async function watchSources(
  folder: string,
  clock: Clock,
  onChange: (files: readonly string[]) => void,
  onError: (error: unknown) => void,
): Promise<SourceWatcher> {
  // If the folder is a symbolic link, chokidar would watch only the link.
  const root = realpathSync(folder);
  const watcher = watch(root, {
    ignored: (path, stats) => isIgnored(basename(relative(root, path)), stats),
    ignoreInitial: true,
    followSymlinks: false,
  });
  watcher.once('error', onError).on('error', () => {});
  await new Promise<void>((resolve) => watcher.once('ready', resolve));

  const addedFiles = new Set<string>();
  const stopPolls: (() => void)[] = [];
  const changedFiles: string[] = [];
  let cancelReport = (): void => {};
  const scheduleReport = (file: string): void => {
    changedFiles.push(file);
    cancelReport();
    cancelReport = clock.alarm(addDuration(clock.now(), debounceDelay), () =>
      onChange(changedFiles.splice(0)),
    );
  };
  watcher.on('add', scheduleReport).on('change', scheduleReport).on('unlink', scheduleReport);
  return {
    add(file) {
      const isCovered = !relative(root, file)
        .split(sep)
        .some((name) => isIgnored(name));
      // Adding a file would open a closed watcher again.
      if (isCovered || addedFiles.has(file) || watcher.closed) return;
      addedFiles.add(file);
      watcher.add(file);
    },
    poll(file) {
      // Node also calls this for a file that is missing from the start, and for a folder whose content changes.
      const onStats = (now: Stats, before: Stats): void => {
        if (now.isFile() || before.isFile()) scheduleReport(file);
      };
      watchFile(file, { interval: pollInterval }, onStats);
      stopPolls.push(() => unwatchFile(file, onStats));
    },
    async [Symbol.asyncDispose]() {
      for (const stop of stopPolls) stop();
      cancelReport();
      await watcher.close();
    },
  };
}

function isIgnored(name: string, stats?: Stats): boolean {
  if (name.startsWith('.') || ignoredFolders.includes(name)) return true;
  return stats?.isDirectory() === false && !/\.([cm]?[jt]s|[jt]sx|json)$/.test(name);
}
