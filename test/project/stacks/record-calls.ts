// Node loads this before each function. It appends every call of the AWS SDK to a file.

import { appendFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';

// Node would save its compiled code when the process exits, but the emulator kills the process.
flushCompileCache();

const baseClient = Object.getPrototypeOf(DynamoDBClient.prototype);
const { send } = baseClient;

baseClient.send = function (command: { input: object }, ...rest: unknown[]) {
  const call = {
    functionName: process.env['AWS_LAMBDA_FUNCTION_NAME'],
    service: this.config.serviceId,
    operation: command.constructor.name.replace(/Command$/, ''),
    input: { ...command.input, Body: undefined },
  };
  appendFileSync(process.env['CALLS_FILE'] ?? '', `${JSON.stringify(call)}\n`);
  return send.call(this, command, ...rest);
};
