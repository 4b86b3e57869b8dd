import { aws_dynamodb as dynamodb } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type KeyAttribute, listKeyAttributes } from '../../core/ports/table.ts';
import type { Rule } from '../../core/resources/queue-limits.ts';
import { formatKeys } from '../../core/resources/table-rules.ts';
import type { TableDescription } from '../../plan/config/project.ts';
import { addRules, listLocationRules } from '../checks/existing-resources.ts';
import { readTableShape } from '../checks/existing-table.ts';
import type { HandlerTable, LanekeeperProps } from '../props.ts';
import { getTableProps } from './storage.ts';

const attributeTypes = {
  string: dynamodb.AttributeType.STRING,
  number: dynamodb.AttributeType.NUMBER,
  binary: dynamodb.AttributeType.BINARY,
} as const;

/** Creates a table of `uses`, or checks the existing one against its definition. Errors name the path `config`. */
export function provideTable(
  scope: Construct,
  definition: TableDescription,
  props: LanekeeperProps,
  config: string,
): HandlerTable {
  const { name, partitionKey, sortKey, timeToLiveAttribute } = definition;
  const existing = props.tables?.[name];
  if (existing !== undefined) {
    addRules(scope, () => [
      ...listLocationRules(scope, `tables.${name}`, { resource: existing, arn: existing.tableArn }),
      ...listDefinitionRules(existing, definition, config),
    ]);
    return existing;
  }
  const toAttribute = (key: KeyAttribute) => ({ name: key.name, type: attributeTypes[key.type] });
  return new dynamodb.Table(scope, `Table-${name}`, {
    ...getTableProps(props),
    partitionKey: toAttribute(partitionKey),
    ...(sortKey && { sortKey: toAttribute(sortKey) }),
    timeToLiveAttribute,
  });
}

/** CDK doesn't know the keys of an imported table. */
function listDefinitionRules(
  table: HandlerTable,
  definition: TableDescription,
  config: string,
): Rule[] {
  const actual = readTableShape(table);
  if (actual === undefined) return [];
  const { name, timeToLiveAttribute, hasExpiringRows } = definition;
  const expectedKeys = listKeyAttributes(definition)
    .map((key) => `${key.name} (${attributeTypes[key.type]})`)
    .join(', ');
  const keys = formatKeys(actual);
  const timeToLive = actual.timeToLiveAttribute;
  return [
    {
      holds: keys === expectedKeys,
      message: `tables.${name} has the keys ${keys}, but ${config} uses it with ${expectedKeys}. Give defineTable the table's keys`,
    },
    {
      holds: !hasExpiringRows || timeToLive === timeToLiveAttribute,
      message: `the timeToLiveAttribute of tables.${name} is ${timeToLive ?? 'not set'}, but a projection of ${config} needs ${timeToLiveAttribute}. Set the same on the table and in defineTable`,
    },
  ];
}
