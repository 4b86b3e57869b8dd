import { type aws_iam as iam, aws_kms as kms, Resource } from 'aws-cdk-lib';
import { type Failure, settingFailure } from '../../core/failures/failure.ts';

export interface FormerKeys {
  readonly formerEncryptionKeys?: readonly kms.IKey[] | undefined;
}

/** Lets a role read the objects and messages that were written before `encryptionKey` changed. */
export function grantFormerKeys(
  grantee: iam.IGrantable,
  { formerEncryptionKeys = [] }: FormerKeys,
): void {
  for (const key of formerEncryptionKeys) key.grantDecrypt(grantee);
}

/** Returns a name such as `alias/shop`, if that is all that CDK knows of a key. */
export function findImportedAlias(key: kms.IKey | undefined): string | undefined {
  if (key === undefined || Resource.isOwnedResource(key)) return undefined;
  return 'aliasName' in key ? String(key.aliasName) : /:(alias\/.+)$/.exec(key.keyArn)?.[1];
}

/** The policy of a key that AWS manages admits the roles of the account, but no other service. It can't be changed. */
export function findAwsManagedAlias(key: kms.IKey | undefined): string | undefined {
  const alias = findImportedAlias(key);
  return alias?.startsWith('alias/aws/') ? alias : undefined;
}

export function aliasFailure(setting: string, alias: string): Failure {
  return settingFailure(
    `${setting} is the imported alias ${alias}, but permissions need the key's own ARN. Import the key with Key.fromLookup, or with Key.fromKeyArn and that ARN`,
  );
}

/** The `keyArn` of an alias is that of the alias, on which IAM grants no use of the key. */
export function resolveAlias(key: kms.IKey): kms.IKey {
  return key instanceof kms.Alias ? key.aliasTargetKey : key;
}
