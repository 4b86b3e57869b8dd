import type { SqsHandler } from '../batch/sqs-handler.ts';
import { fatal } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import { toFields } from '../core/values/fields.ts';
import type { Definition } from './definition.ts';

/**
 * Creates the Lambda handler for a queue, a consumer or a list of jobs. Unlike `createHandler` of `lanekeeper/aws`, it
 * takes the backend (our interface to AWS) as an argument, so it doesn't load the AWS SDK.
 */
export function createHandlerOn(definition: Definition, backend: Backend): SqsHandler {
  const definitions: readonly unknown[] = [definition].flat();
  const [first] = definitions;
  const create: unknown = toFields(first)['~createHandler'];
  if (typeof create !== 'function')
    throw fatal(
      'definition-invalid',
      `createHandler needs the result of defineJob, defineQueue or defineConsumer, got ${describeWrongDefinition(definition)}`,
    );
  if (definitions.length > 1 && definitions.some((each) => toFields(each)['kind'] !== 'job'))
    throw fatal(
      'definition-invalid',
      'createHandler got a list with an item that is not a job, but only jobs can share a handler. Call createHandler separately for each queue or consumer, and check that no item is undefined',
    );
  return create(backend, definitions);
}

function describeWrongDefinition(value: unknown): string {
  if (Array.isArray(value))
    return value.length === 0 ? 'an empty list' : describeWrongDefinition(value[0]);
  const { kind, name } = toFields(value);
  return kind === 'job' ? `only the declaration of job "${name}"` : typeof value;
}
