import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import type { CloudFormationCustomResourceEvent as ResourceEvent } from 'aws-lambda';
import { readText } from '../../core/ports/bucket.ts';
import { storedNames } from '../../core/stored/s3-keys.ts';
import { canonicalJson } from '../../core/values/canonical-json.ts';
import { onAws } from '../on-aws.ts';

/** Stores the `Names` of a custom resource in the bucket, and reports the object's key as the resource's id. */
export async function handler(event: ResourceEvent): Promise<void> {
  const { StackId, RequestId, LogicalResourceId } = event;
  // After a failure we report the existing id, because CloudFormation would treat a new id as a replacement.
  const currentId = event.RequestType === 'Create' ? RequestId : event.PhysicalResourceId;
  const result = await applyRequest(event).then(
    (key) => ({ Status: 'SUCCESS', PhysicalResourceId: key }),
    (error) => ({ Status: 'FAILED', PhysicalResourceId: currentId, Reason: String(error) }),
  );
  // With a string, `fetch` would add a content type, which the URL's signature doesn't cover.
  const body = Buffer.from(JSON.stringify({ StackId, RequestId, LogicalResourceId, ...result }));
  const response = await fetch(event.ResponseURL, { method: 'PUT', body });
  if (!response.ok) throw new Error(`CloudFormation refused the response with ${response.status}`);
}

async function applyRequest(event: ResourceEvent): Promise<string> {
  // The object stays, because older versions of functions and containers may still read it.
  if (event.RequestType === 'Delete') return event.PhysicalResourceId;

  const { Names, EncryptionKey = '' } = event.ResourceProperties;
  const bytes = Buffer.from(canonicalJson(Names));
  const hash = createHash('sha256').update(bytes).update(EncryptionKey).digest('hex').slice(0, 32);
  const key = `${storedNames.prefix}${hash}.json`;
  const metadata = { contentType: 'application/json', uploadId: hash };
  const { bucket } = onAws({ bucket: event.ResourceProperties['Bucket'] });
  const { kind } = await bucket.create(key, Readable.from([bytes]), metadata);
  if (kind === 'unconfirmed')
    throw new Error(`S3 did not confirm the upload of ${key}. Deploy again`);
  // An object that was copied from another bucket or restored by hand has the same content, but other metadata.
  if (kind === 'taken' && (await readText(bucket, key)) !== bytes.toString())
    throw new Error(
      `the S3 object ${key} should hold lanekeeper's settings, but something has overwritten it. Delete the object's current version, and deploy again`,
    );
  return key;
}
