/*
 * Our functions learn about their deployment from maps in environment variables, such as the map from each job to its
 * queue's URL. Lambda limits the size of those variables, so this construct stores a long map in the S3 bucket, and the
 * variable only gets the object's key. If all maps are short, the construct creates no resources.
 *
 * A custom resource writes each object during the deployment. The S3 key is a hash of the map and of the bucket's KMS
 * key, so a change of either produces a new object and changes the variable. As a result, no function keeps an outdated
 * copy of a map, or needs a former KMS key to read it.
 */

import {
  CustomResource,
  Duration,
  type aws_iam as iam,
  type aws_lambda as lambda,
  type aws_s3 as s3,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { readEmulator } from '../../aws/emulators.ts';
import type { NameMap } from '../../aws/settings.ts';
import { storedNames } from '../../core/stored/s3-keys.ts';
import { allowObjects } from '../../plan/access/statements.ts';
import { getBuiltInEntry } from '../../plan/own-files.ts';
import { grantStatements } from '../access/resources.ts';
import type { LanekeeperProps } from '../props.ts';
import { denyToAll } from '../storage/storage.ts';
import { createFunction } from './node-function.ts';

/** A longer map moves to S3. Ten queue URLs take up to 2 KB, which is half of what Lambda allows for all variables. */
export const maxEntries = 10;

export class Settings extends Construct {
  readonly #bucket: s3.IBucket;
  readonly #props: LanekeeperProps;
  /** The Lambda function behind the custom resources. It is created for the first long map. */
  #writer: lambda.Function | undefined;

  constructor(scope: Construct, id: string, bucket: s3.IBucket, props: LanekeeperProps) {
    super(scope, id);
    this.#bucket = bucket;
    this.#props = props;
  }

  /**
   * Returns the map to put into the environment variable. A short map is returned unchanged. A long map is stored in
   * S3, and the result is `{ '*': <S3 key> }`, which tells the function to load that object at run time.
   */
  store(id: string, names: NameMap): NameMap {
    // LocalStack skips custom resources, so there we keep even a long map in the variable.
    if (Object.keys(names).length <= maxEntries || readEmulator() === 'localstack') return names;
    this.#writer ??= this.#createWriter();
    const object = new CustomResource(this, id, {
      resourceType: 'Custom::LanekeeperSettings',
      serviceToken: this.#writer.functionArn,
      // Without a route to S3, the writer can't even report its failure, and CloudFormation would wait for an hour.
      serviceTimeout: Duration.minutes(10),
      properties: {
        Bucket: this.#bucket.bucketName,
        Names: names,
        EncryptionKey: this.#bucket.encryptionKey?.keyArn,
      },
    });
    return { [storedNames.entry]: object.ref };
  }

  /** Lets a role read the maps that were stored so far, if there are any. */
  grantRead(grantee: iam.IGrantable): void {
    if (this.#writer) this.#grant(grantee, ['read']);
  }

  #grant(grantee: iam.IGrantable, operations: readonly ('read' | 'put')[]): void {
    const statements = allowObjects([`${storedNames.prefix}*`], operations);
    grantStatements(grantee, statements, { bucket: this.#bucket });
  }

  #createWriter(): lambda.Function {
    const writer = createFunction(this, { ...this.#props, entry: getBuiltInEntry('settings') });
    this.#grant(writer, ['read', 'put']);
    // Forbid everyone to delete the stored maps. Without them, the relay, our function that sends jobs to their queues,
    // can't start any job. Deploying again wouldn't help, because a map is written only when it has changed. If the
    // user has passed a bucket of their own, protecting these objects is up to the user.
    if (this.#props.bucket === undefined)
      denyToAll(this.#bucket, {
        sid: 'SettingsAreKept',
        actions: ['s3:DeleteObject'],
        resources: [this.#bucket.arnForObjects(`${storedNames.prefix}*`)],
      });
    return writer;
  }
}
