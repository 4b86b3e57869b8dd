/*
 * Checks the facts about the members of types. The owner of such a fact is a *path* that begins at an
 * export, such as `JobClient.cancel(3)`. The item `like JobView` says that every fact about `JobView` is true at this
 * path too. It compares only members, so it remains true if the code stops using the type `JobView` there.
 */

import type { Roots, Shape } from './shapes.ts';
import { fact, splitFact } from './surface-file.ts';

export const splitPath = (path: string): string[] => path.split(/(?=[.[(<])/);

export const readLike = (item: string): string | undefined => /^like (.+)/.exec(item)?.[1];

/** Returns each frozen fact that is no longer true. */
export function listMissingMembers(roots: Roots, frozen: readonly string[]): string[] {
  const facts = frozen.map(splitFact).map(([path, item]) => ({ steps: splitPath(path), item }));
  const checked = new Map<Shape, Set<string>>();

  const check = (path: string, shape: Shape | undefined, item: string): string[] => {
    const model = readLike(item);
    if (shape !== undefined && model !== undefined) return checkLike(path, shape, model);
    return shape?.names.has(item) ? [] : [`"${fact(path, item)}" is gone`];
  };

  const checkLike = (path: string, shape: Shape, model: string): string[] => {
    // Types can contain themselves. This also reports a missing member only once, however many paths lead to it.
    if (checked.get(shape)?.has(model)) return [];
    checked.set(shape, new Set(checked.get(shape)).add(model));
    const prefix = splitPath(model);
    const modelFacts = facts.filter(({ steps }) => prefix.every((step, i) => step === steps[i]));
    if (modelFacts.length === 0) return [`"${path}: like ${model}" refers to a path without facts`];
    return modelFacts.flatMap((each) => {
      const rest = each.steps.slice(prefix.length);
      return check(path + rest.join(''), follow(shape, rest), each.item);
    });
  };

  // The direct facts come first, so that a missing member is reported under its shortest path.
  facts.sort((a, b) => Number(a.item.startsWith('like ')) - Number(b.item.startsWith('like ')));
  const missing = facts.flatMap(({ steps: [root = '', ...rest], item }) =>
    check(root + rest.join(''), follow(roots.get(root), rest), item),
  );
  return [...new Set(missing)];
}

export function follow(start: Shape | undefined, steps: readonly string[]): Shape | undefined {
  return steps.reduce((shape, step) => shape?.steps.get(step)?.() ?? findCase(shape, step), start);
}

/** A type that is no longer a union can still be the case that a fact names. */
function findCase(shape: Shape | undefined, step: string): Shape | undefined {
  const tag = shape?.steps.get('.kind') ?? shape?.steps.get('.status');
  return step.startsWith('<') && tag?.().names.has(`'${step.slice(1, -1)}'`) ? shape : undefined;
}
