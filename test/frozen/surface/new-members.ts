/*
 * Finds the members of types that aren't frozen yet, and describes them in few facts. A *model* is a path that other
 * paths can be `like`. members.ts explains paths and `like`, and checks the facts.
 */

import { follow, readLike, splitPath } from './members.ts';
import type { Roots, Shape } from './shapes.ts';
import { fact, splitFact } from './surface-file.ts';

/** Generic types can nest without end. */
const maxDepth = 7;

interface Place {
  readonly path: string;
  readonly shape: Shape;
  readonly parents: readonly Shape[];
}

interface Walk {
  readonly roots: Roots;
  /** The items of each path, both frozen and new. */
  readonly items: Map<string, readonly string[]>;
  readonly models: Map<Shape, string>;
}

/** Visits the short paths first, and the small exports before the large ones, so that `like` refers to those. */
export function listNewMembers(roots: Roots, frozen: readonly string[]): string[] {
  const walk: Walk = { roots, items: new Map(), models: new Map() };
  for (const [path, item] of frozen.map(splitFact)) addItem(walk, path, item);

  const queue: Place[] = [...roots].map(([path, shape]) => ({ path, shape, parents: [] }));
  queue.sort((a, b) => a.shape.declarations.size - b.shape.declarations.size);
  for (const place of queue) queue.push(...visit(walk, place));

  const old = new Set(frozen);
  const all = [...walk.items].flatMap(([path, items]) => items.map((item) => fact(path, item)));
  return all.filter((each) => !old.has(each));
}

/** Adds the items of one path, and returns the places below it that still need a visit. */
function visit(walk: Walk, { path, shape, parents }: Place): Place[] {
  addLikes(walk, path, shape);
  for (const name of listUnfrozenNames(walk, path, shape)) addItem(walk, path, name);

  const aliases = listAliases(walk, path);
  if (aliases.includes(shape) && !isCase(path)) return [];
  // A list has no declarations of its own, and its items make a better model.
  const hasOrigin = shape.declarations.size > 0 || shape.steps.size === 0;
  const isModel = hasOrigin && (aliases.length === 0 || parents.length === 0);
  if (isModel && !walk.models.has(shape)) walk.models.set(shape, path);

  if (parents.length === maxDepth || parents.includes(shape)) return [];
  return [...shape.steps].map(([step, read]) => ({
    path: path + step,
    shape: read(),
    parents: [...parents, shape],
  }));
}

function addItem({ items }: Walk, path: string, item: string): void {
  items.set(path, [...(items.get(path) ?? []), item]);
}

const isCase = (path: string): boolean => path.endsWith('>');

/** Tries the largest models first. A model that saves fewer than three names is not worth the reader's detour. */
function addLikes(walk: Walk, path: string, shape: Shape): void {
  if (countUnfrozenNames(walk, path, shape, 2) < 3) return;
  const related = [...walk.models].filter(([model]) => isDerivedFrom(shape, model));
  related.sort(([a], [b]) => b.declarations.size - a.declarations.size);
  for (const [model, modelPath] of related)
    if (countUnfrozenNames(walk, path, model, 2) >= 3 && includes(shape, model, []))
      addItem(walk, path, `like ${modelPath}`);
}

/** Two types that have the same names only by chance may later grow apart, so `like` must not connect them. */
function isDerivedFrom(shape: Shape, model: Shape): boolean {
  if (model.declarations.size === 0) return shape === model;
  const hasModel = ({ declarations }: Shape) =>
    [...model.declarations].every((each) => declarations.has(each));
  // If only one case of a union came from the model, the other cases would not get the model's future members.
  return hasModel(shape) && (listCases(model).length > 0 || listCases(shape).every(hasModel));
}

function listCases({ steps }: Shape): Shape[] {
  return [...steps].filter(([step]) => isCase(step)).map(([, read]) => read());
}

function includes(shape: Shape | undefined, model: Shape, parents: readonly Shape[]): boolean {
  if (shape === model) return true;
  if (parents.includes(model) || parents.length > maxDepth)
    return shape !== undefined || model.names.size === 0;
  return (
    [...model.names].every((name) => shape?.names.has(name)) &&
    [...model.steps].every(([step, read]) =>
      includes(follow(shape, [step]), read(), [...parents, model]),
    )
  );
}

function countUnfrozenNames(walk: Walk, path: string, shape: Shape, depth: number): number {
  let count = listUnfrozenNames(walk, path, shape).length;
  if (depth > 0)
    for (const [step, read] of shape.steps)
      count += countUnfrozenNames(walk, path + step, read(), depth - 1);
  return count;
}

function listUnfrozenNames(walk: Walk, path: string, shape: Shape): string[] {
  if (shape.names.size === 0) return [];
  const aliases = listAliases(walk, path);
  return [...shape.names].filter(
    (name) =>
      !walk.items.get(path)?.includes(name) && !aliases.some(({ names }) => names.has(name)),
  );
}

/** Returns the shapes whose facts also cover this path: those that it is like, and the union of which it is a case. */
function listAliases({ roots, items }: Walk, path: string): Shape[] {
  const steps = splitPath(path);
  const aliases = steps.flatMap((step, i) => {
    const models = (items.get(steps.slice(0, i + 1).join('')) ?? []).flatMap(
      (item) => readLike(item) ?? [],
    );
    const starts = isCase(step) ? [...models, steps.slice(0, i).join('')] : models;
    return starts.map((start) => [...splitPath(start), ...steps.slice(i + 1)]);
  });
  return aliases.flatMap(([root = '', ...rest]) => follow(roots.get(root), rest) ?? []);
}
