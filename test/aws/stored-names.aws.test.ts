import { Readable } from 'node:stream';
import type { CloudFormationCustomResourceEvent as ResourceEvent } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { handler } from '../../lib/aws/functions/settings.ts';
import { onAws } from '../../lib/aws/index.ts';
import type { GroupId } from '../../lib/core/ids.ts';
import { runDoctor } from '../../lib/tools/doctor/doctor.ts';
import { deploymentEnv, runCli } from '../support/cli.ts';
import { createDeployment } from './support/deployment.ts';
import { startProxy } from './support/proxy.ts';
import { createFifoQueue, drainQueue } from './support/queues.ts';
import { startStubEndpoint } from './support/stub-endpoint.ts';

const { settings, backend } = await createDeployment();

/** Invokes the custom resource's function, and returns what it tells CloudFormation. */
async function deploy(Names: unknown, overrides: object = {}) {
  await using cloudFormation = await startStubEndpoint(() => ({ body: '' }));
  const event = {
    RequestType: 'Create',
    RequestId: 'request',
    ResponseURL: cloudFormation.url,
    ResourceProperties: { Bucket: settings.bucket, Names },
    ...overrides,
  };
  await handler(event as unknown as ResourceEvent);
  return JSON.parse(cloudFormation.requests[0] ?? '');
}

const store = async (names: unknown) => ({ '*': (await deploy(names)).PhysicalResourceId });
const createMessages = (id: string) => [{ id, groupId: id as GroupId, body: id }];

describe('the function that stores settings', () => {
  it('uses a new key for new content, and the old key again after a rollback', async () => {
    const first = await deploy({ a: '1', b: '2' });
    const second = await deploy({ a: '1', b: '3' });

    expect([first.Status, second.Status]).toEqual(['SUCCESS', 'SUCCESS']);
    expect(second.PhysicalResourceId).not.toBe(first.PhysicalResourceId);
    expect(await deploy({ b: '2', a: '1' })).toEqual(first);
  });

  it('writes the same content to a new object after the KMS key has changed', async () => {
    const deployWith = (EncryptionKey: string) =>
      deploy({}, { ResourceProperties: { Bucket: settings.bucket, Names: {}, EncryptionKey } });

    const [before, after] = [await deployWith('old'), await deployWith('new')];

    expect(after.Status).toBe('SUCCESS');
    expect(after.PhysicalResourceId).not.toBe(before.PhysicalResourceId);
  });

  it('keeps an object that CloudFormation has replaced', async () => {
    const { PhysicalResourceId } = await deploy({ old: '1' });

    const response = await deploy({}, { RequestType: 'Delete', PhysicalResourceId });

    expect(response).toMatchObject({ Status: 'SUCCESS', PhysicalResourceId });
    expect(await backend.bucket.head(PhysicalResourceId)).toBeDefined();
  });

  it.each([
    ['SUCCESS', '{"copied":"SUCCESS"}'],
    ['FAILED', '{}'],
  ])('reports %s for an update whose object was restored by hand as %s', async (Status, text) => {
    const { PhysicalResourceId } = await deploy({ copied: Status });
    const metadata = { contentType: 'application/json', uploadId: 'operator' };
    await backend.bucket.delete(PhysicalResourceId);
    await backend.bucket.create(PhysicalResourceId, Readable.from([Buffer.from(text)]), metadata);

    const response = await deploy(
      { copied: Status },
      { RequestType: 'Update', PhysicalResourceId },
    );

    expect(response).toMatchObject({ Status, PhysicalResourceId });
  });

  it('reports a failure, so that CloudFormation does not wait for an hour', async () => {
    expect(
      await deploy({}, { ResourceProperties: { Bucket: 'missing', Names: {} } }),
    ).toMatchObject({
      Status: 'FAILED',
      Reason: expect.stringContaining('NoSuchBucket'),
    });
  });
});

describe('targets that are stored in the bucket', () => {
  it('are read once, and again only after a failure', async () => {
    await using proxy = await startProxy();
    const queue = await createFifoQueue();
    const targets = await store({ 'job-mail': queue });
    const { sender } = onAws({ bucket: backend.bucket.name, targets, endpoint: proxy.url });
    const send = (id: string) => sender.send('job-mail', createMessages(id));

    proxy.setOutage(true);
    expect(await send('a')).toEqual([
      { kind: 'outage', reason: expect.stringContaining(targets['*']) },
    ]);
    proxy.setOutage(false);
    await Promise.all([send('b'), send('c')]);
    await send('d');

    expect((await drainQueue(queue)).map(({ Body }) => Body).toSorted()).toEqual(['b', 'c', 'd']);
    expect(proxy.requests.filter(({ operation }) => operation !== 'SendMessageBatch')).toHaveLength(
      1,
    );
  });

  it('don’t hold up the other targets if their object is missing, which the doctor reports', async () => {
    const targets = { '*': 'settings/missing.json', events: await createFifoQueue() };
    const broken = { ...settings, targets };

    const { sender } = onAws({ bucket: backend.bucket.name, targets });
    expect(await sender.send('events', createMessages('a'))).toEqual([{ kind: 'sent' }]);
    expect((await runDoctor(broken)).findings).toMatchObject([{ code: 'setting-missing' }]);
  });

  it('give the doctor the same report as variables do', async () => {
    const stored = {
      targets: await store(settings.targets),
      mappings: await store(settings.mappings),
    };

    const { findings, checked } = await runDoctor({ ...settings, ...stored });

    expect(findings).toEqual((await runDoctor(settings)).findings);
    expect(checked).toContain('3 event source mappings, with their queues and functions');
  });

  it('tell the command line which jobs share a queue', async () => {
    const queue = settings.targets?.['job-count'];
    const targets = await store({ 'job-count': queue, 'job-sum': queue });

    const result = await runCli(['queues', 'pause', 'sum', '--dry-run'], {
      env: deploymentEnv({ ...settings, targets }),
    });

    expect(result).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('The queue is shared, so this affects "count" and "sum".'),
    });
  });
});
