import ts from 'typescript';
import { readCompilerOptions } from '../../support/compiler-options.ts';

/** The place of a condition in the source code. */
export interface ConditionSite {
  readonly file: string;
  readonly start: number;
  readonly end: number;
  readonly line: number;
  readonly text: string;
}

/** Finds the conditions in the array literals of these files. A spread of several conditions counts as one. */
export function findConditions(files: readonly string[]): readonly ConditionSite[] {
  const options = readCompilerOptions();
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  return files.flatMap((file) => {
    const source = program.getSourceFile(file);
    if (source === undefined) throw new Error(`${file} can't be read`);
    return findArrayElements(source)
      .filter((element) => isCondition(getElementType(element, checker)))
      .map((element) => ({
        file,
        start: element.getStart(),
        end: element.end,
        line: source.getLineAndCharacterOfPosition(element.getStart()).line + 1,
        text: element.getText().replace(/\s+/g, ' '),
      }));
  });
}

const findArrayElements = (node: ts.Node): readonly ts.Expression[] => [
  ...(ts.isArrayLiteralExpression(node) ? node.elements : []),
  ...node.getChildren().flatMap(findArrayElements),
];

function getElementType(element: ts.Expression, checker: ts.TypeChecker): ts.Type | undefined {
  return ts.isSpreadElement(element)
    ? checker.getTypeAtLocation(element.expression).getNumberIndexType()
    : checker.getTypeAtLocation(element);
}

/** Only conditions have both a `guard` and a `kind`. */
const isCondition = (type: ts.Type | undefined): boolean =>
  type?.getProperty('guard') !== undefined && type.getProperty('kind') !== undefined;
