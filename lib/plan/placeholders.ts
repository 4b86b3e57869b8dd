// The manifest can't know ARNs, URLs or real names, so it has placeholders such as `${tables.jobs.arn}`.
// That is the syntax of Terraform's `templatestring`, and a regular expression finds them too.

import { assertNever } from '../core/assert-never.ts';
import { mapValues } from '../core/values/json.ts';
import { ownQueueName, type Resource, type Statement, type Targets } from './access/statements.ts';

export const refer = (...path: readonly string[]): string => `\${${path.join('.')}}`;

export function formatTableNames(names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, refer('tables', name, 'name')]));
}

export function formatAddresses(
  targets: Targets,
  queueAttribute: 'url' | 'arn' = 'url',
): Record<string, string> {
  return mapValues(targets, (target) =>
    target.kind === 'queue' ? refer('queues', target.name, queueAttribute) : formatArn(target),
  );
}

/** Returns a statement in IAM's format. `queue` is the id of the function's own queue. */
export function formatStatement({ actions, resources, conditions }: Statement, queue = '') {
  const nameQueue = (text: string) => text.replaceAll(ownQueueName, refer('queues', queue, 'name'));
  return {
    Effect: 'Allow',
    Action: actions,
    Resource: resources.map(formatArn),
    ...(conditions && {
      Condition: mapValues(conditions, (keys) =>
        mapValues(keys, (values) => values.map(nameQueue)),
      ),
    }),
  };
}

function formatArn(resource: Resource): string {
  switch (resource.kind) {
    case 'table':
    case 'queue':
    case 'topic':
      return refer(`${resource.kind}s`, resource.name, 'arn');
    case 'dead-letters':
      return refer('deadLetters', resource.name, 'arn');
    case 'external':
      return refer('targets', resource.name, 'arn');
    case 'stream':
      return refer('tables', resource.name, 'streamArn');
    case 'index':
      return `${refer('tables', resource.name, 'arn')}/index/${resource.index}`;
    case 'objects':
      return `${refer('bucket', 'arn')}/${resource.pattern}`;
    case 'bucket':
    case 'bus':
      return refer(resource.kind, 'arn');
    case 'any':
      return '*';
    default:
      return assertNever(resource);
  }
}
