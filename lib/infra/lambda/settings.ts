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
import { storedNames } from '../../core/resources/resources.ts';
import { allowObjects } from '../../plan/access/statements.ts';
import { getBuiltInEntry } from '../../plan/own-files.ts';
import { grantStatements } from '../access/resources.ts';
import type { LanekeeperProps } from '../props.ts';
import { denyToAll } from '../storage/storage.ts';
import { createFunction } from './node-function.ts';

/** This many queue URLs take up to 2 KB, which is half of what Lambda allows for all variables. */
export const maxEntries = 10;

/**
 * Moves long lists of names from environment variables into the bucket. A small stack gets no resources from it.
 *
 * An object's key is a hash of its content and of the bucket's KMS key. So a change of either changes the variable too,
 * and no function keeps an outdated copy, or needs a former KMS key to read the list.
 */
export class Settings extends Construct {
  readonly #bucket: s3.IBucket;
  readonly #props: LanekeeperProps;
  #writer: lambda.Function | undefined;

  constructor(scope: Construct, id: string, bucket: s3.IBucket, props: LanekeeperProps) {
    super(scope, id);
    this.#bucket = bucket;
    this.#props = props;
  }

  /** Returns a short map unchanged. For a long one, it returns the entry that `loadNames` resolves at run time. */
  store(id: string, names: NameMap): NameMap {
    // LocalStack skips custom resources.
    if (Object.keys(names).length <= maxEntries || readEmulator() === 'localstack') return names;
    this.#writer ??= this.#createWriter();
    const object = new CustomResource(this, id, {
      resourceType: 'Custom::LanekeeperSettings',
      serviceToken: this.#writer.functionArn,
      // Without a route to S3 the function can't even report its failure, and CloudFormation would wait for an hour.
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
    // The relay can't start a job without the list, and a deployment writes it only if it has changed.
    if (this.#props.bucket === undefined)
      denyToAll(this.#bucket, {
        sid: 'SettingsAreKept',
        actions: ['s3:DeleteObject'],
        resources: [this.#bucket.arnForObjects(`${storedNames.prefix}*`)],
      });
    return writer;
  }
}
