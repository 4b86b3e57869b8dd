// A TypeDoc plugin that documents the types that public signatures mention, but no entry point exports.
import {
  type Application,
  Comment,
  type Context,
  Converter,
  makeRecursiveVisitor,
  type ProjectReflection,
  type ReferenceType,
  ReflectionKind,
  type SomeType,
  Type,
  TypeScript as ts,
} from 'typedoc';

const moduleName = 'helper-types';
const summary =
  'These types appear in the signatures of other modules. They are not exported, so you cannot import them.';

export function load(app: Application): void {
  // The low priority lets TypeDoc first remove what is marked as internal.
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, addHelperTypes, -1);
}

function addHelperTypes(context: Context): void {
  const { project, programs, converter } = context;
  const [program] = programs;
  if (program === undefined) return;
  context.setActiveProgram(program);
  const module = context.createDeclarationReflection(
    ReflectionKind.Module,
    undefined,
    undefined,
    moduleName,
  );
  context.finalizeDeclarationReflection(module);
  module.comment = new Comment([{ kind: 'text', text: summary }]);

  const added = new Set<ts.Symbol>();
  // A helper type can mention further ones.
  for (let count = -1; count < added.size;) {
    count = added.size;
    removeInternals(project);
    for (const reference of listBrokenReferences(project)) {
      const symbol = findSymbol(program, reference);
      if (symbol === undefined || added.has(symbol)) continue;
      added.add(symbol);
      converter.convertSymbol(context.withScope(module), symbol);
    }
  }
  context.setActiveProgram(undefined);
}

/** TypeDoc has done this before we added the helper types, which can have internal fields too. */
function removeInternals(project: ProjectReflection): void {
  for (const reflection of Object.values(project.reflections)) {
    const { comment, parent } = reflection;
    if (!comment?.hasModifier('@internal') && !comment?.hasModifier('@hidden')) continue;
    // The comment of a method belongs to its signature.
    project.removeReflection(reflection.isSignature() && parent ? parent : reflection);
  }
}

function listBrokenReferences(project: ProjectReflection): readonly ReferenceType[] {
  const references: ReferenceType[] = [];
  const visitor = makeRecursiveVisitor({ reference: (type) => void references.push(type) });
  for (const reflection of Object.values(project.reflections))
    for (const field of Object.values(reflection).flat())
      if (field instanceof Type) (field as SomeType).visit(visitor);
  return references.filter((type) => type.package === 'lanekeeper' && !type.reflection);
}

/** Finds a declaration at the top of its file. */
function findSymbol(program: ts.Program, { symbolId }: ReferenceType): ts.Symbol | undefined {
  const file = symbolId?.fileName && program.getSourceFile(symbolId.fileName);
  if (!file) return undefined;
  const checker = program.getTypeChecker();
  const symbol = checker.resolveName(symbolId.qualifiedName, file, ts.SymbolFlags.Type, true);
  return symbol && checker.getExportSymbolOfSymbol(symbol);
}
