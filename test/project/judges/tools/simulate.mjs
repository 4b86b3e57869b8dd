// Reads roles and their requests as JSON, and prints for each role which requests iam-simulate allows.

import { json } from 'node:stream/consumers';
import {
  createValidatedPolicy,
  validateIdentityPolicy,
  validateResourcePolicy,
} from '@cloud-copilot/iam-policy';
import { runSimulation } from '@cloud-copilot/iam-simulate';

const { trials, resourcePolicies } = await json(process.stdin);
const byResource = new Map(
  Object.entries(resourcePolicies).map(([arn, statements]) => [
    arn,
    toPolicy(statements, validateResourcePolicy),
  ]),
);

const verdicts = [];
for (const { principal, statements, requests } of trials) {
  const policy = toPolicy(statements, validateIdentityPolicy);
  const identityPolicies = statements.length > 0 ? [{ name: 'all', policy }] : [];
  const own = [];
  for (const request of requests) own.push(await isAllowed(principal, identityPolicies, request));
  verdicts.push(own);
}
process.stdout.write(JSON.stringify(verdicts));

function toPolicy(statements, validate) {
  return createValidatedPolicy({ Version: '2012-10-17', Statement: statements }, validate);
}

async function isAllowed(principal, identityPolicies, { action, resource, accountId, context }) {
  const request = {
    principal,
    action,
    resource: { resource, accountId },
    contextVariables: context,
  };
  const simulation = {
    request,
    identityPolicies,
    // The policy of a bucket also covers its objects.
    resourcePolicy: byResource.get(resource) ?? byResource.get(resource.split('/')[0]),
    serviceControlPolicies: [],
    resourceControlPolicies: [],
  };
  const { errors, overallResult } = await runSimulation(simulation, {});
  if (errors) throw new Error(`${JSON.stringify(errors)} for ${JSON.stringify(request)}`);
  return overallResult === 'Allowed';
}
