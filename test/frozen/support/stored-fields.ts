// Reads the names in the interfaces that describe stored data, without compiling the project.

import { readFileSync } from 'node:fs';
import ts from 'typescript';

/** Returns the fields of an interface or a type, including nested ones, and the strings that those fields allow. */
export function listStoredNames(file: string, typeName: string): string[] {
  const source = ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.ESNext);
  const names = new Set<string>();
  function visit(node: ts.Node): void {
    if (ts.isPropertySignature(node)) names.add(node.name.getText(source));
    if (ts.isStringLiteral(node)) names.add(node.text);
    node.forEachChild(visit);
  }
  for (const node of source.statements) {
    const isType = ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node);
    if (isType && node.name.text === typeName) visit(node);
  }
  return [...names];
}
