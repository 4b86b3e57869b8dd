// A *mutant* is a deliberate bug, which shows that a test would notice such a bug. The tests of races and the simulation
// each have a list of mutants, and both describe a mutant as edits to the source text of lib/.

import { readFileSync } from 'node:fs';

export interface Edit {
  /** The file's path from the root of the repository. */
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly find: string;
  /** The result runs without a type check, but mutants.slow.test.ts checks that the names in this text exist. */
  readonly replace: string;
}

/** Returns the new source of each file that the edits change. Throws if an edit no longer fits the code. */
export function applyEdits(edits: readonly Edit[]): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    const parts = (sources.get(file) ?? readFileSync(file, 'utf8')).split(find);
    if (parts.length !== 2)
      throw new Error(
        `a mutant expects "${find}" once in ${file}, but found it ${parts.length - 1} times. Adapt the mutant to the new code`,
      );
    sources.set(file, parts.join(replace));
  }
  return sources;
}
