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
  const byAction = new Map();
  const own = [];
  for (const request of requests) {
    const { action } = request;
    // The first request gets all statements, so that an invalid one is always reported.
    if (own.length === 0) {
      own.push(await isAllowed(principal, toIdentityPolicies(statements), request));
      continue;
    }
    if (!byAction.has(action))
      byAction.set(action, toIdentityPolicies(statements.filter((each) => mayApply(each, action))));
    own.push(await isAllowed(principal, byAction.get(action), request));
  }
  verdicts.push(own);
}
process.stdout.write(JSON.stringify(verdicts));

/** iam-simulate takes as long for a statement that names only other actions as for one that applies. */
function mayApply({ Action = '*' }, action) {
  return [Action]
    .flat()
    .some((name) => /[*?]/.test(name) || name.toLowerCase() === action.toLowerCase());
}

function toIdentityPolicies(statements) {
  if (statements.length === 0) return [];
  return [{ name: 'all', policy: toPolicy(statements, validateIdentityPolicy) }];
}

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
