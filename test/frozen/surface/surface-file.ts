/*
 * Reads, compares and extends the text of surface.txt. A *fact* is an owner with one item, such as `jobs list: --json`
 * or `defineJob: memorySize = 512`. Under each `## heading`, the file groups the facts into *blocks* like this one:
 *
 *     jobs cancel | jobs retry: --force, --yes
 *       --limit default = 100
 *
 * Each owner of a block has each of its items. Commas separate the items, but an item with a value has its own line.
 */

const lineWidth = 120;

/** Formats a fact. An owner must not contain `: `, and a name must not contain `, `. */
export const fact = (owner: string, name: string): string => `${owner}: ${name}`;

/** Formats a fact with a value. A value other than a string is written as JSON, and `undefined` as `none`. */
export function valueFact(owner: string, name: string, value: unknown): string {
  const text = typeof value === 'string' ? value : (JSON.stringify(value) ?? 'none');
  return fact(owner, `${name} = ${text}`);
}

export function splitFact(text: string): readonly [owner: string, item: string] {
  const colon = text.search(/:(\s|$)/);
  if (colon < 0) throw new Error(`"${text}" in surface.txt must have the form "owner: item"`);
  return [text.slice(0, colon), text.slice(colon + 1).trim()];
}

/** Returns the facts under each heading. */
export function parseSurface(text: string): ReadonlyMap<string, readonly string[]> {
  const [, ...sections] = text.split(/^## /m);
  const surface = new Map<string, string[]>();
  for (const section of sections) {
    const [heading = '', ...blocks] = splitBlocks(section);
    const earlier = surface.get(heading.trim()) ?? [];
    surface.set(heading.trim(), [...earlier, ...blocks.flatMap(parseBlock)]);
  }
  return surface;
}

/** A block begins at each line that is not indented. */
const splitBlocks = (section: string): string[] => section.trimEnd().split(/\n(?=\S)/);

function parseBlock(block: string): string[] {
  const [owners, body] = splitFact(block);
  const lines = body.split('\n').map((line) => line.trim());
  const items = lines.flatMap((line) => (hasValue(line) ? line : line.split(', ')));
  return splitOwners(owners).flatMap((owner) => items.map((item) => fact(owner, item)));
}

const splitOwners = (owners: string): string[] => owners.split(/\s+\|\s+/);

const hasValue = (item: string): boolean => item.includes(' = ');

const removeValue = (text: string): string => text.replace(/ = .*/, '');

/** Returns each frozen fact that is no longer true, together with what has become of it. */
export function listBrokenFacts(frozen: readonly string[], today: readonly string[]): string[] {
  const trueFacts = new Set(today);
  return frozen
    .filter((each) => !trueFacts.has(each))
    .map((each) => {
      const changed = today.find((other) => removeValue(other) === removeValue(each));
      return changed === undefined ? `"${each}" is gone` : `"${each}" is now "${changed}"`;
    });
}

/** Returns those of today's facts that aren't frozen yet. A changed value doesn't count as a new fact. */
export function listNewFacts(frozen: readonly string[], today: readonly string[]): string[] {
  const frozenNames = new Set(frozen.map(removeValue));
  return [...new Set(today)].filter((each) => !frozenNames.has(removeValue(each)));
}

/** Returns the text with more lines for these facts. Every existing line stays as it is. */
export function addFacts(text: string, heading: string, facts: readonly string[]): string {
  if (facts.length === 0) return text;
  const sections = text.split(/^(?=## )/m).map((section) => section.trimEnd());
  let index = sections.findIndex((section) => section.split(/\r?\n/)[0] === `## ${heading}`);
  if (index < 0) index = sections.push(`## ${heading}`) - 1;

  const [title = '', ...blocks] = splitBlocks(sections[index] ?? '');
  for (const { owners, items } of groupFacts(facts)) insertBlock(blocks, owners, items);
  sections[index] = [title.trimEnd(), '', ...blocks].join('\n');
  return `${sections.join('\n\n')}\n`;
}

/** Owners that have exactly the same items share a block, unless those items are too short to be worth sharing. */
function groupFacts(facts: readonly string[]) {
  const itemsByOwner = new Map<string, string[]>();
  for (const [owner, item] of facts.toSorted().map(splitFact))
    itemsByOwner.set(owner, [...(itemsByOwner.get(owner) ?? []), item]);

  const groups = new Map<string, { owners: string[]; items: string[] }>();
  for (const [owner, items] of itemsByOwner) {
    const key = items.join().length > 40 || items.some(hasValue) ? items.join() : `${owner}:`;
    groups.set(key, { owners: [...(groups.get(key)?.owners ?? []), owner], items });
  }
  return groups.values();
}

/** Extends the block that has these owners, or else inserts a new block in alphabetical order. */
function insertBlock(blocks: string[], owners: readonly string[], items: readonly string[]): void {
  const keys = blocks.map((block) => splitOwners(splitFact(block)[0]).join(' '));
  const key = owners.join(' ');
  const existing = keys.indexOf(key);
  if (existing >= 0) {
    blocks[existing] += `\n  ${formatItems(items).join('\n  ')}`;
    return;
  }

  const header = `${wrap(owners, ' | ').join('\n  | ')}:`;
  const lines = formatItems(items);
  const oneLine = `${header} ${lines[0]}`;
  const fits = lines.length === 1 && oneLine.length <= lineWidth;
  const next = keys.findIndex((other) => other > key);
  const block = fits ? oneLine : [header, ...lines].join('\n  ');
  blocks.splice(next < 0 ? blocks.length : next, 0, block);
}

function formatItems(items: readonly string[]): string[] {
  const names = items.filter((item) => !hasValue(item));
  names.sort((a, b) => Number(b.startsWith('like ')) - Number(a.startsWith('like ')));
  return [...wrap(names, ', '), ...items.filter(hasValue)];
}

function wrap(words: readonly string[], separator: string): string[] {
  const lines: string[] = [];
  for (const word of words) {
    const longer = `${lines.at(-1)}${separator}${word}`;
    if (lines.length > 0 && longer.length <= lineWidth - 4) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}
