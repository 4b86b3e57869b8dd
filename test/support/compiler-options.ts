import ts from 'typescript';

/** Returns the options of the repository's tsconfig.json, for code that runs the compiler itself. */
export function readCompilerOptions(): ts.CompilerOptions {
  const { config } = ts.readConfigFile('tsconfig.json', ts.sys.readFile);
  return ts.parseJsonConfigFileContent(config, ts.sys, '.').options;
}
