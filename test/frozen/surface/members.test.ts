import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { listMissingMembers } from './members.ts';
import { listNewMembers } from './new-members.ts';
import { createShapeReader, type Roots } from './shapes.ts';

function readRoots(code: string): Roots {
  const source = ts.createSourceFile('api.ts', code, ts.ScriptTarget.ESNext, true);
  const options = { strict: true, noLib: true, types: [] };
  const host = { ...ts.createCompilerHost(options), getSourceFile: () => source };
  const checker = ts.createProgram(['api.ts'], options, host).getTypeChecker();
  const readShape = createShapeReader(checker);
  const exports = checker.getExportsOfModule(checker.getSymbolAtLocation(source) as ts.Symbol);
  return new Map(
    exports.map((each) => [each.name, readShape([checker.getDeclaredTypeOfSymbol(each)])]),
  );
}

const retry = 'export interface Retry { attempts: number; delay: number; limit: number }';
const settings = 'export interface Settings { retry: Retry }';
const view = "export type View = { kind: 'done'; at: 1 } | { kind: 'failed'; at: 1; code: 1 }";
const api = [retry, settings, view].join('\n');
const frozen = listNewMembers(readRoots(api), []);
const check = (code: string) => listMissingMembers(readRoots(code), frozen);

describe('the frozen members of types', () => {
  it('refer to an exported type instead of repeating it', () => {
    expect(frozen.filter((each) => each.startsWith('Settings'))).toEqual([
      'Settings: retry',
      'Settings.retry: like Retry',
    ]);
  });

  it('accept a new member, which is then the only new fact', () => {
    const code = api.replace('limit: number', 'limit: number; jitter: number');

    expect(check(code)).toEqual([]);
    expect(listNewMembers(readRoots(code), frozen)).toEqual(['Retry: jitter']);
  });

  it('accept another type that has the same members', () => {
    expect(
      check(api.replace('retry: Retry', 'retry: { attempts: 1; delay: 1; limit: 1 }')),
    ).toEqual([]);
  });

  it('report a member that is gone from only one use of a type', () => {
    expect(check(api.replace('retry: Retry', 'retry: { attempts: 1; delay: 1 }'))).toEqual([
      '"Settings.retry: limit" is gone',
    ]);
  });

  it('report an argument that has become required', () => {
    const client = 'export interface Client { list(filter?: 1): void }';

    const facts = listNewMembers(readRoots(client), []);

    expect(listMissingMembers(readRoots(client.replace('?', '')), facts)).toEqual([
      '"Client.list: (1)?" is gone',
    ]);
  });

  it('report a member that is gone from only one case of a union', () => {
    expect(check(api.replace("'done'; at: 1", "'done'"))).toEqual(['"View: at" is gone']);
    expect(check(api.replace('; code: 1', ''))).toEqual(['"View<failed>: code" is gone']);
  });
});
