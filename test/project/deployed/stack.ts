import { resolve } from 'node:path';
import {
  CloudFormationClient,
  DescribeStacksCommand,
  ListStackResourcesCommand,
} from '@aws-sdk/client-cloudformation';

export const stackName = 'lanekeeper-shop-dev';

/** The file to which record-requests.ts appends the requests of the stack's functions. */
export const callsFile = resolve('cdk.out/deployed-calls');

/** The physical names of the stack's resources. */
export interface ResourceNames {
  readonly tables: Readonly<Record<string, string>>;
  readonly bucket: string;
  readonly targets: Readonly<Record<string, string>>;
}

export async function readResourceNames(): Promise<ResourceNames> {
  const output = await readOutput('LanekeeperResources');
  const { tables, bucket, targets } = JSON.parse(output ?? '{}') as ResourceNames;
  return { tables, bucket, targets };
}

/** Reads the stack's output whose key starts with `name`. CDK appends a hash to some keys. */
export async function readOutput(name: string): Promise<string | undefined> {
  const { Stacks = [] } = await new CloudFormationClient({}).send(
    new DescribeStacksCommand({ StackName: stackName }),
  );
  return Stacks[0]?.Outputs?.find(({ OutputKey = '' }) => OutputKey.startsWith(name))?.OutputValue;
}

/** Maps the logical ids of the stack's resources of one type to their physical names. */
export async function listResources(type: string): Promise<ReadonlyMap<string, string>> {
  const { StackResourceSummaries = [] } = await new CloudFormationClient({}).send(
    new ListStackResourcesCommand({ StackName: stackName }),
  );
  return new Map(
    StackResourceSummaries.filter(({ ResourceType }) => ResourceType === type).map(
      ({ LogicalResourceId = '', PhysicalResourceId = '' }) => [
        LogicalResourceId,
        PhysicalResourceId,
      ],
    ),
  );
}
