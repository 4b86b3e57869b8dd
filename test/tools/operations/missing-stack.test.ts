import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readStackResources } from '../../../lib/tools/operations/aws/stack-outputs.ts';

const region = 'eu-west-1';

beforeEach(() => {
  const error = new Error('Stack with id shop does not exist');
  vi.spyOn(CloudFormationClient.prototype, 'send').mockRejectedValue(error);
  vi.stubEnv('AWS_ENDPOINT_URL', undefined);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

describe('the error for a missing stack', () => {
  it('names only the region if AWS was asked', async () => {
    await expect(readStackResources('shop', { region })).rejects.toThrow(
      'there is no stack "shop" in eu-west-1: deploy it, or choose another stack or region',
    );
  });

  it('names the endpoint that was asked, and where it may come from', async () => {
    vi.stubEnv('AWS_ENDPOINT_URL', 'http://127.0.0.1:4566');

    await expect(readStackResources('shop', { region })).rejects.toThrow(
      /in eu-west-1 at http:\/\/127\.0\.0\.1:4566: .*AWS_ENDPOINT_URL .*\.env/,
    );
    await expect(readStackResources('shop', { region, endpoint: 'http://other' })).rejects.toThrow(
      'in eu-west-1 at http://other: ',
    );
  });
});
