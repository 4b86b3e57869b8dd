/*
 * Reduces a TypeScript type to its *shape*, which has only the names that users can write. The names of our own types
 * and files are not part of a shape, so a refactoring that keeps the members also keeps the shape.
 */

import ts from 'typescript';
import { memoize } from '../../infra/stacks.ts';

export interface Shape {
  /** The members, and the strings that the type allows, such as `'block'`. */
  readonly names: ReadonlySet<string>;
  /** Where the members and signatures are declared, which shows whether two shapes have the same origin. */
  readonly declarations: ReadonlySet<ts.Node>;
  /** The shapes that the steps `.member`, `[]`, `(1)`, `()` and `<case>` lead to. */
  readonly steps: ReadonlyMap<string, () => Shape>;
}

/** The shapes of the exports, by their names. */
export type Roots = ReadonlyMap<string, Shape>;

type ReadShape = (types: readonly ts.Type[]) => Shape;

/** The returned function gives the same object for the same types, which lets its callers detect cycles. */
export function createShapeReader(checker: ts.TypeChecker): ReadShape {
  const ids = new Map<ts.Type, number>();
  const shapes = new Map<string, Shape>();

  return function readShape(given) {
    const types = [...new Set(given.flatMap((type) => listAlternatives(checker, type)))];
    for (const type of types) if (!ids.has(type)) ids.set(type, ids.size);
    const key = types.map((type) => ids.get(type)).join();
    const shape = shapes.get(key) ?? createShape(checker, types, readShape);
    shapes.set(key, shape);
    return shape;
  };
}

/** Looks through unions, promises and type parameters, and leaves out the types that have no names, such as `number`. */
function listAlternatives(checker: ts.TypeChecker, given: ts.Type): ts.Type[] {
  const type = checker.getBaseConstraintOfType(given) ?? given;
  if (type.isUnion()) return type.types.flatMap((each) => listAlternatives(checker, each));
  if (type.isStringLiteral()) return [type];
  if (!(type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) return [];
  const awaited = checker.getAwaitedType(type) ?? type;
  return awaited === type ? [type] : listAlternatives(checker, awaited);
}

/** A step from a type, or a name in it, or both. */
interface Part {
  readonly name?: string;
  readonly step?: readonly [text: string, target: ts.Type];
  readonly declarations?: readonly ts.Node[] | undefined;
}

function createShape(checker: ts.TypeChecker, types: readonly ts.Type[], read: ReadShape): Shape {
  const cases = listCases(checker, types);
  const parts = types.flatMap((type): Part[] => {
    if (type.isStringLiteral()) return [{ name: `'${type.value}'` }];
    return [
      ...(cases.get(type) ?? []).map((tag): Part => ({ step: [`<${tag}>`, type] })),
      ...checker.getIndexInfosOfType(type).map((info): Part => ({ step: ['[]', info.type] })),
      ...listCalls(checker, type),
      ...listMembers(checker, type, cases.has(type) ? [...cases.keys()] : []),
    ];
  });

  const targets = new Map<string, ts.Type[]>();
  for (const [text, target] of parts.flatMap(({ step }) => (step ? [step] : [])))
    targets.set(text, [...(targets.get(text) ?? []), target]);
  return {
    names: new Set(parts.flatMap(({ name }) => name ?? [])),
    declarations: new Set(parts.flatMap(({ declarations = [] }) => declarations)),
    steps: new Map([...targets].map(([text, each]) => [text, memoize(() => read(each))])),
  };
}

/** Returns the values of `kind` or `status` for each case of a union. It has no cases unless those values differ. */
function listCases(checker: ts.TypeChecker, types: readonly ts.Type[]): Map<ts.Type, string[]> {
  const cases = new Map<ts.Type, string[]>();
  for (const type of types) {
    const member = type.getProperty('kind') ?? type.getProperty('status');
    const values = member ? listAlternatives(checker, checker.getTypeOfSymbol(member)) : [];
    const tags = values.flatMap((value) => (value.isStringLiteral() ? value.value : []));
    if (tags.length > 0) cases.set(type, tags);
  }
  const tagLists = [...cases.values()];
  const isShared = (tag: string) => tagLists.every((tags) => tags.includes(tag));
  return tagLists.flat().some(isShared) ? new Map() : cases;
}

function listCalls(checker: ts.TypeChecker, type: ts.Type): Part[] {
  return [...type.getCallSignatures(), ...type.getConstructSignatures()]
    .filter(({ declaration }) => declaration === undefined || isPublic(declaration))
    .flatMap((signature): Part[] => [
      ...signature.parameters.map(
        (parameter, i): Part => ({
          ...(isOptional(checker, parameter) && { name: `(${i + 1})?` }),
          step: [`(${i + 1})`, checker.getTypeOfSymbol(parameter)],
        }),
      ),
      {
        step: ['()', signature.getReturnType()],
        declarations: signature.declaration && [signature.declaration],
      },
    ]);
}

function isOptional(checker: ts.TypeChecker, { valueDeclaration: node }: ts.Symbol): boolean {
  return node !== undefined && ts.isParameter(node) && checker.isOptionalParameter(node);
}

/** A member that only some cases of a union have belongs to those cases, so that its removal from one is noticed. */
function listMembers(checker: ts.TypeChecker, type: ts.Type, cases: readonly ts.Type[]): Part[] {
  const members = type.getProperties().filter((member) => isPublicMember(checker, member));
  return members.map((member): Part => {
    const { name, declarations } = member;
    if (cases.some((each) => !each.getProperty(name))) return { declarations };
    return { name, step: [`.${name}`, checker.getTypeOfSymbol(member)], declarations };
  });
}

/** Only lanekeeper itself reads these members of a queue or a consumer, although no tag hides them. */
const internalNames = [
  'prototype',
  'canBlock',
  'eventTypes',
  'fillsGaps',
  'hasInboxId',
  'managedTables',
];

/** Leaves out `#private` members, symbols, our members whose names begin with `~`, and members such as `x?: never`. */
function isPublicMember(checker: ts.TypeChecker, member: ts.Symbol): boolean {
  const { name, declarations = [] } = member;
  if (!/^[a-z]/i.test(name) || internalNames.includes(name) || !declarations.every(isPublic))
    return false;
  return !(checker.getTypeOfSymbol(member).flags & (ts.TypeFlags.Never | ts.TypeFlags.Undefined));
}

/** Leaves out the members of JavaScript's own types, and those whose docstrings hide them. */
function isPublic(declaration: ts.Node): boolean {
  const source = declaration.getSourceFile();
  if (source.isDeclarationFile) return false;
  const comments = source.text.slice(declaration.pos, declaration.getStart(source));
  return !/@(hidden|internal)\b/.test(comments);
}
