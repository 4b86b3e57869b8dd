import { type IResource, Resource, Token } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { fatal } from '../../core/failures/failure.ts';

/** What goes wrong if two constructs use the same resource for a setting, and the way out. */
const conflicts = {
  queue: "They would take each other's messages. Give each handler its own queue",
  deadLetterQueue: 'A redrive would mix up their messages. Give each handler its own',
  jobsTable: 'Each construct would also publish the events of the other. Give each its own table',
  bucket: "The two constructs could delete each other's objects. Give each its own bucket",
} as const;

interface ResourceUse {
  readonly setting: keyof typeof conflicts;
  readonly resource: Pick<IResource, 'node' | 'stack' | 'env'>;
  /** The resource's name on AWS. */
  readonly name: string;
}

/** Each app has one, so that constructs in different stacks know of each other. */
class ResourceUsers extends Construct {
  /** The path of the construct that uses each resource. */
  readonly byResource = new Map<string, string>();
}

/** @throws Failure `settings-conflict` if another construct of the app already uses the resource in the same way */
export function registerUse({ node }: Construct, use: ResourceUse): void {
  const { setting, resource } = use;
  const id = 'LanekeeperResourceUsers';
  const { byResource } =
    (node.root.node.tryFindChild(id) as ResourceUsers | undefined) ??
    new ResourceUsers(node.root, id);
  const key = `${setting} ${identifyResource(use)}`;
  const other = byResource.get(key);
  if (other !== undefined)
    throw fatal(
      'settings-conflict',
      `the ${setting} ${resource.node.path} is used twice, by ${other} and ${node.path}. ${conflicts[setting]}`,
    );
  byResource.set(key, node.path);
}

/** Stacks without an `env` may go to different accounts, where the same name stands for different resources. */
function identifyResource({ resource, name }: ResourceUse): string {
  if (Resource.isOwnedResource(resource as IResource) || Token.isUnresolved(name))
    return resource.node.path;
  const location = `${resource.env.account} ${resource.env.region}`;
  return `${Token.isUnresolved(location) ? resource.stack.node.path : location} ${name}`;
}
