import { createHash } from 'node:crypto';
import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { readDump } from './support/dump.ts';

/** Add a line for a new folder. If the hash of an old folder differs, restore its dump from git. */
const hashes = {
  'debounce/dump': '7fef661b1c8abae9bbd66b6134cadce92e9632c5a893bd4b570a6e18e13a03ba',
  'defaults-and-expiry/dump': '488d6ea5b2cbc51b4b8467e790cb5b1ccde5388af5484fabd3b81ac5e8d37f02',
  'format-1/dump': '87e5cfc4766b316787edd422019d217596367acbabd962ff61cd56bdd4eb4a83',
  'job-names/dump': 'e5e8bd3807a8b0b62d12446e3153bcc9f69e0e55c5878edc9358163d913af902',
  'schedules/dump': 'bb1cd27894d81dd4a1498ec15b23418e595f7fc4bcbe1e7581318cd1ace3b248',
  'tenants/dump': '182626ec29038a7cfed86ff27a8543da6a39b7b50a11bcda17f2092c5eeba3eb',
  'unfinished-lists/dump': '0414fefe88c7c184611375eb74059f0e40dbbd63c6c4fd286f2f48ab9972658d',
};

it('keeps every dump as it was recorded', () => {
  const folders = globSync('*/dump', { cwd: import.meta.dirname });
  const hashDump = (folder: string) =>
    createHash('sha256')
      .update(JSON.stringify(readDump(`${import.meta.dirname}/${folder}`)))
      .digest('hex');
  expect(Object.fromEntries(folders.map((folder) => [folder, hashDump(folder)]))).toEqual(hashes);
});
