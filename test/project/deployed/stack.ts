import {
  CloudFormationClient,
  DescribeStacksCommand,
  ListStackResourcesCommand,
} from '@aws-sdk/client-cloudformation';

export const stackName = 'lanekeeper-shop-dev';

/** The physical names of the stack's resources. */
export interface ResourceNames {
  readonly tables: Readonly<Record<string, string>>;
  readonly bucket: string;
  readonly targets: Readonly<Record<string, string>>;
}

/** Reads the stack's output. */
export async function readResourceNames(): Promise<ResourceNames> {
  const { Stacks = [] } = await new CloudFormationClient({}).send(
    new DescribeStacksCommand({ StackName: stackName }),
  );
  const output = Stacks[0]?.Outputs?.find(({ OutputKey = '' }) =>
    OutputKey.startsWith('LanekeeperResources'),
  );
  const { tables, bucket, targets } = JSON.parse(output?.OutputValue ?? '{}') as ResourceNames;
  return { tables, bucket, targets };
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
