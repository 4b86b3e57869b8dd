import type { PutItemInput, UpdateItemInput } from '@aws-sdk/client-dynamodb';
import { interceptSdkCalls } from './sdk-calls.ts';

/** The two requests that save and claim a job. The contestant fills in the table and the key. */
export interface Writes {
  readonly submit: Omit<PutItemInput, 'TableName'>;
  readonly claim: Omit<UpdateItemInput, 'TableName' | 'Key'>;
}

/** Runs one job and returns its first two writes, so that another contestant can repeat them without lanekeeper. */
export async function recordWrites(submitJob: () => Promise<unknown>): Promise<Writes> {
  const [submit, claim] = await Promise.all([
    recordNext('PutItem'),
    recordNext('UpdateItem'),
    submitJob(),
  ]);
  return { submit, claim } as Writes;
}

function recordNext(operation: string): Promise<object> {
  return new Promise((resolve) =>
    interceptSdkCalls((call, send) => {
      if (call.operation === operation) resolve(call.input);
      return send();
    }),
  );
}
