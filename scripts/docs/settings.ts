import { relative } from 'node:path';
import ts from 'typescript';
import { sections } from './settings-sections.ts';

const entryPoints = ['.', 'aws', 'postgres', 'worker', 'core/opentelemetry', 'infra', 'local'];

/** Returns the generated part of docs/reference/settings.md. */
export function renderSettings(): string {
  const files = entryPoints.map((folder) => `lib/${folder}/index.ts`);
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, strict: true });
  const checker = program.getTypeChecker();
  const tables = sections.map(({ heading, name, intro }) => {
    const declaration = findExport(program, name);
    const link = relative('docs/reference', declaration.getSourceFile().fileName);
    const parameter = ts.isFunctionDeclaration(declaration) ? declaration.parameters[0] : undefined;
    const settings = checker.getTypeAtLocation(parameter ?? declaration).getProperties();
    const cdkNames = settings
      .filter(isFromCdk)
      .map((setting) => `\`${setting.name}\``)
      .join(', ');
    return [
      `## ${heading}\n`,
      `${intro}\n`,
      '| Name | Meaning | Default |',
      '|---|---|---|',
      ...settings
        .filter((setting) => !isFromCdk(setting))
        .map((setting) => renderRow(setting, checker)),
      ...(cdkNames
        ? [`\nYou can also pass these props of CDK's \`NodejsFunction\`: ${cdkNames}.`]
        : []),
      `\nFor the full descriptions, see [\`${name}\`](${link}).`,
    ].join('\n');
  });
  return tables.join('\n\n');
}

function findExport(program: ts.Program, name: string): ts.Declaration {
  const declaration = program
    .getSourceFiles()
    .filter((file) => !file.isDeclarationFile)
    .flatMap((file) => file.statements)
    .filter(
      (node) =>
        ts.isInterfaceDeclaration(node) ||
        ts.isTypeAliasDeclaration(node) ||
        ts.isFunctionDeclaration(node),
    )
    .find((node) => node.name?.text === name && node.getText().startsWith('export'));
  if (!declaration) throw new Error(`lib/ exports no ${name}. Update settings-sections.ts`);
  return declaration;
}

const isFromCdk = ({ declarations = [] }: ts.Symbol): boolean =>
  declarations.some((node) => node.getSourceFile().fileName.includes('aws-cdk-lib'));

/** Shows the first paragraph of a setting's docstring with any list below it, and its `@default`. */
function renderRow(setting: ts.Symbol, checker: ts.TypeChecker): string {
  const meaning = toCell(setting.getDocumentationComment(checker));
  const tag = setting.getJsDocTags(checker).find((tag) => tag.name === 'default');
  const isOptional = setting.flags & ts.SymbolFlags.Optional;
  return `| \`${setting.name}\` | ${meaning} | ${isOptional ? toCell(tag?.text) : 'required'} |`;
}

function toCell(parts: ts.SymbolDisplayPart[] | undefined): string {
  const [paragraph = ''] = ts.displayPartsToString(parts).replaceAll(/\n+- /g, ' ').split('\n\n');
  return paragraph
    .replaceAll(/\s+/g, ' ')
    .replaceAll('|', '\\|')
    .replaceAll(/\{@link (\S+?) ?\}/g, '`$1`')
    .replaceAll(/`node_modules\/lanekeeper\/docs\/(\S+\.md)(#[\w-]+)?`/g, '[$1](../$1$2)');
}
