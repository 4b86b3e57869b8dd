import { CfnOutput, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { readEmulator } from '../aws/emulator/emulators.ts';
import type { ConstructResources } from '../aws/settings.ts';

/** Adds the output from which the command line learns a construct's resources, given only the name of its stack. */
export function addResourcesOutput(
  scope: Construct & { readonly alarms: readonly Construct[] },
  { monitoring, ...resources }: Omit<ConstructResources, 'construct'>,
): void {
  const stack = Stack.of(scope);
  const construct = scope.node.path.slice(stack.node.path.length + 1);
  const alarms = scope.alarms.map(({ node }) => node.id);
  new CfnOutput(scope, 'Resources', {
    description: 'The names of the resources that lanekeeper created',
    value: stack.toJsonString({
      construct,
      emulator: readEmulator(),
      ...resources,
      ...(alarms.length > 0 && { monitoring: { ...monitoring, alarms } }),
    }),
  });
}
