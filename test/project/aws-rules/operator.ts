import { AsyncLocalStorage } from 'node:async_hooks';
import { readFileSync } from 'node:fs';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { onTestFinished, vi } from 'vitest';
import { arn } from '../../infra/company-stacks.ts';
import { toAccessRequests } from '../stacks/sdk-calls.ts';
import type { AccessRequest, Statement } from './iam.ts';

/**
 * Reads the policies of the docs for another stack. Resources that no stack has created begin with `prefix`, and have
 * `dead` in lower case.
 */
export function readOperatorPolicies(names: { stack: string } | { prefix: string }) {
  const page = readFileSync('docs/reference/resources.md', 'utf8')
    .replaceAll(/\bshop(-Lanekeeper|-lanekeeperresults|\/)/g, (_, rest: string) => {
      if ('prefix' in names) return `${names.prefix}${rest[0]}`;
      return (rest.includes('results') ? names.stack.toLowerCase() : names.stack) + rest;
    })
    .replaceAll('*Dead*', 'prefix' in names ? '*dead*' : '*Dead*')
    .replaceAll(/:sns:[\w-]+:\d+/g, ':sns:*:*');
  const [toLook = [], toAct = [], toCheck = []] = [...page.matchAll(/```json\n(.*?)```/gs)].map(
    ([, json = '']): Statement[] => JSON.parse(json).Statement,
  );
  return { toLook, toAct, toCheck };
}

/** Returns a storage. The calls of the AWS SDK within its `run` are added to the list that `run` got. */
export function recordCalls(stackName: string): AsyncLocalStorage<AccessRequest[]> {
  const storage = new AsyncLocalStorage<AccessRequest[]>();
  // A call to a mapping doesn't name its function, which Lambda adds for IAM.
  const context = { 'lambda:FunctionArn': arn('lambda', `function:${stackName}-Lanekeeper`) };
  const baseClient = Object.getPrototypeOf(DynamoDBClient.prototype);
  const { send } = baseClient;
  const spy = vi.spyOn(baseClient, 'send').mockImplementation(function (
    this: DynamoDBClient,
    ...args
  ) {
    const { input, constructor: type } = Object(args[0]);
    const call = { service: this.config.serviceId, operation: type.name.replace(/Command$/, '') };
    const requests = toAccessRequests({ ...call, input, functionName: '' });
    storage.getStore()?.push(...requests.map((request) => ({ context, ...request })));
    return send.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  return storage;
}
