import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** A git repository with a copy of our working tree, so that a test also sees the changes that are not committed yet. */
export class TempRepository {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'lanekeeper-repository-'));

  constructor() {
    const listing = execFileSync(
      'git',
      ['ls-files', '-z', '--cached', '--others', '--exclude-standard'],
      { encoding: 'utf8' },
    );
    // Git still lists a file that was deleted from the working tree.
    for (const path of listing.split('\0').filter(existsSync))
      cpSync(path, join(this.folder, path));
  }

  editFile(name: string, edit: (text: string) => string): void {
    const path = join(this.folder, name);
    writeFileSync(path, edit(readFileSync(path, 'utf8')));
  }

  /** Removes the other dependencies, so that npm doesn't need half a minute to prepare a clone. */
  keepOnlyPackages(...names: readonly string[]): void {
    this.editFile('package.json', (text) => {
      const { dependencies, peerDependencies, workspaces, ...manifest } = JSON.parse(text);
      const kept = names.map((name) => [name, manifest.devDependencies[name]]);
      return JSON.stringify({ ...manifest, devDependencies: Object.fromEntries(kept) });
    });
  }

  /** Commits all files, and returns the address from which npm can install them. */
  commit(): string {
    // The developer's own settings could ask for a signature, or run hooks.
    const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
    const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
    for (const args of [['init'], ['add', '--all'], [...author, 'commit', '--message=Test']])
      execFileSync('git', args, { cwd: this.folder, env, stdio: 'pipe' });
    return `git+${pathToFileURL(this.folder)}`;
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
