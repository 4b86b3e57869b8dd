import { beforeAll, describe, expect, it } from 'vitest';
import type { GroupId } from '../../lib/core/ids.ts';
import type { InvocationScope } from '../../lib/core/ports/invocation-scope.ts';
import type { StoreWrite } from '../../lib/core/ports/store.ts';
import type { Backend } from '../../lib/index.ts';
import { mebibytes } from './support/fixtures.ts';
import { type FaultProxy, startProxy } from './support/proxy.ts';
import { createTestResources, type TestResources } from './support/resources.ts';

const row = (sk: string) => ({ table: 'own', key: { pk: 'scope', sk }, when: [] });
const put = (sk: string): StoreWrite => ({ ...row(sk), kind: 'put', fields: { n: 1 } });

const create = (count: number) => (backend: Backend, scope: InvocationScope) =>
  backend.bucket.create(`scope/${count}`, mebibytes(count), {
    contentType: 'text/plain',
    uploadId: 'A',
    scope,
  });

type Send = (backend: Backend, scope: InvocationScope) => Promise<unknown>;

const sends: readonly (readonly [string, readonly string[], Send])[] = [
  ['UpdateItem', [], ({ store }, scope) => store.commit([{ ...row('u'), kind: 'update' }], scope)],
  ['PutItem', [], ({ store }, scope) => store.commit([put('a')], scope)],
  ['DeleteItem', [], ({ store }, scope) => store.commit([{ ...row('d'), kind: 'delete' }], scope)],
  ['TransactWriteItems', [], ({ store }, scope) => store.commit([put('a'), put('b')], scope)],
  ['PutObject', [], create(1)],
  ['CreateMultipartUpload', [], create(9)],
  ['UploadPart', ['CreateMultipartUpload', 'AbortMultipartUpload'], create(10)],
  [
    'CompleteMultipartUpload',
    ['CreateMultipartUpload', 'UploadPart', 'UploadPart', 'AbortMultipartUpload'],
    create(11),
  ],
  ['DeleteObject', [], ({ bucket }, scope) => bucket.delete('scope/1', scope)],
];

describe('a request whose response is lost as its invocation ends', () => {
  let resources: TestResources;
  let proxy: FaultProxy;
  let backend: Backend;
  beforeAll(async () => {
    resources = await createTestResources();
    proxy = await startProxy();
    backend = resources.connectVia(proxy.url);
    return async () => proxy[Symbol.asyncDispose]();
  });
  const operations = () => proxy.requests.map(({ operation }) => operation);
  /** Creates a scope that closes as soon as the emulator has responded to the operation. */
  const scopeEndingAfter = (operation: string): InvocationScope => ({
    isOpen: () => !operations().includes(operation),
  });

  it.each(sends)(
    'is not retried, not even by the SDK: %s',
    async (operation, otherOperations, send) => {
      proxy.clear();
      proxy.loseResponse(operation);

      await expect(send(backend, scopeEndingAfter(operation))).rejects.toMatchObject({
        code: 'invocation-over',
        action: 'retry-uncounted',
      });

      expect(operations().toSorted()).toEqual([operation, ...otherOperations].toSorted());
    },
  );

  it('is not retried and counts as an outage: SendMessageBatch', async () => {
    proxy.clear();
    proxy.loseResponse('SendMessageBatch');
    const message = { id: 'a', groupId: 'A' as GroupId, body: 'A1' };

    const results = await backend.sender.send(
      'events',
      [message],
      scopeEndingAfter('SendMessageBatch'),
    );

    expect(results).toMatchObject([{ kind: 'outage' }]);
    expect(operations()).toEqual(['SendMessageBatch']);
  });
});
