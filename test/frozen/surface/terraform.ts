/*
 * Collects the addresses, variables and outputs of the Terraform modules. `npm test` has no Terraform, so we read the
 * text of the modules, and evaluate a few of their expressions with the manifest that `lanekeeper build` writes.
 */

import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { compileFunction } from 'node:vm';
import { runCli } from '../../support/cli.ts';
import { shopConfig } from './stacks.ts';
import { fact, valueFact } from './surface-file.ts';

/** The blocks that hold data, with the arguments whose change replaces them. A function's module has its logs. */
const replacingArguments: Readonly<Record<string, readonly string[]>> = {
  aws_cloudwatch_log_group: ['name'],
  aws_dynamodb_table: ['name', 'hash_key', 'range_key'],
  aws_lambda_event_source_mapping: [],
  aws_s3_bucket: ['bucket', 'bucket_prefix'],
  aws_sns_topic: ['name', 'fifo_topic'],
  aws_sns_topic_subscription: [],
  aws_sqs_queue: ['name', 'fifo_queue'],
  module: ['name'],
};

interface Module {
  /** The start of the addresses in this module. */
  readonly prefix: string;
  readonly text: string;
  readonly manifest: object;
}

export async function collectTerraform(): Promise<string[]> {
  const { code, stderr } = await runCli(['build', '--config', shopConfig]);
  if (code !== 0) throw new Error(`"lanekeeper build --config" has failed: ${stderr}`);
  const path = join(dirname(shopConfig), '.lanekeeper/build/manifest.json');
  const manifest = JSON.parse(readFileSync(path, 'utf8'));

  const main = { prefix: '', text: readModule('lanekeeper'), manifest };
  const inner = { prefix: 'module.function[*].', text: readModule('function'), manifest };
  return [
    ...listAddresses(main),
    ...listAddresses(inner),
    ...listKeyTypes(manifest.tables),
    ...listVariablesAndOutputs('module lanekeeper', main.text),
    ...listVariablesAndOutputs('module function', inner.text),
    ...Object.keys(manifest.containers).map((key) => fact('keys of the output containers', key)),
  ];
}

function readModule(name: string): string {
  const files = globSync(`infra/terraform/modules/${name}/*.tf`);
  return files.map((file) => readFileSync(file, 'utf8')).join('\n');
}

function listAddresses(module: Module): string[] {
  const blocks = module.text.matchAll(/^(?:resource "(\w+)"|module) "(\w+)" \{$(.*?)^\}/gms);
  return [...blocks].flatMap(([, type = 'module', name, body = '']) => {
    const address = `${module.prefix}${type}.${name}`;
    const replacing = replacingArguments[type];
    if (replacing === undefined) return fact('resources without data', address);

    const forEach = readArgument(body, 'for_each');
    const instances = forEach === undefined ? [{}] : listInstances(forEach, module);
    return instances.map((each: Instance) => {
      const key = each.key === undefined ? 'without a key' : `["${each.key}"]`;
      const values = replacing.flatMap((argument) => {
        const value = evaluate(readArgument(body, argument) ?? 'null', each);
        return value === null ? [] : `${argument} ${value}`;
      });
      return values.length > 0 ? valueFact(address, key, values.join(', ')) : fact(address, key);
    });
  });
}

function readArgument(body: string, name: string): string | undefined {
  return new RegExp(`^  ${name} += (.+?)(?: +#.*)?$`, 'm').exec(body)?.[1];
}

/** Terraform's `each`. */
interface Instance {
  readonly key?: string;
  readonly value?: unknown;
}

/** Evaluates the three forms of `for_each` that the module uses for resources that hold data. */
function listInstances(expression: string, module: Module): Instance[] {
  const [, local] = /^local\.(\w+)$/.exec(expression) ?? [];
  if (local) {
    const locals = module.text.match(/^locals \{$.*?^\}/gms)?.join('\n') ?? '';
    return listInstances(readArgument(locals, local) ?? '', module);
  }

  const [, whole] = /^(?:toset\()?local\.manifest\.(\w+)\)?$/.exec(expression) ?? [];
  if (whole) return listEntries(Object(module.manifest)[whole]);

  const filter = /^\{ for (\w+), (\w+) in (\S+) : \1 => \S+ if \2\.(\w+) != null \}$/;
  const [, , , source, field] = filter.exec(expression) ?? [];
  if (!source || !field)
    throw new Error(`can't evaluate "for_each = ${expression}". Add this form to listInstances`);
  return listInstances(source, module).filter(({ value }) => Object(value)[field] !== null);
}

function listEntries(collection: object): Instance[] {
  if (Array.isArray(collection)) return collection.map((key) => ({ key, value: key }));
  return Object.entries(collection).map(([key, value]) => ({ key, value }));
}

/** Apart from `try`, `var` and the quotes of a template, the modules' simple expressions are also JavaScript. */
function evaluate(expression: string, each: Instance): unknown {
  const [, attempt, fallback = ''] = /^try\((.+), (.+)\)$/.exec(expression) ?? [];
  if (attempt) return evaluate(attempt.replaceAll('.', '?.'), each) ?? evaluate(fallback, each);
  const code = expression.replace(/^"(.*)"$/, '`$1`').replaceAll('var.name', '"NAME"');
  return compileFunction(`return ${code}`, ['each'])(each);
}

type Key = { readonly name: string; readonly type: string } | null;

function listKeyTypes(tables: Record<string, { partitionKey: Key; sortKey: Key }>): string[] {
  return Object.entries(tables).flatMap(([table, { partitionKey, sortKey }]) =>
    [partitionKey, sortKey].flatMap((key) =>
      key ? fact("types of the tables' keys", `${table}.${key.name} (${key.type})`) : [],
    ),
  );
}

function listVariablesAndOutputs(module: string, text: string): string[] {
  const blocks = text.matchAll(/^(variable|output) "(\w+)" \{$(.*?)^\}/gms);
  return [...blocks].flatMap(([, kind, name = '', body = '']) => {
    const owner = `${kind}s of the ${module}`;
    const defaultValue = readArgument(body, 'default');
    const attributes = [...body.matchAll(/^ {4}(\w+) += optional\(/gm)];
    return [
      fact(owner, name),
      ...(defaultValue === undefined ? [] : [valueFact(owner, `${name} default`, defaultValue)]),
      ...attributes.map(([, attribute]) => fact(owner, `${name}.${attribute}`)),
    ];
  });
}
