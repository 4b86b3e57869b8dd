import { Annotations, RemovalPolicy } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { fatal } from '../../core/failures/failure.ts';
import type { LanekeeperProps, MonitoringProps, SharedProps } from '../props.ts';

/**
 * Decides whether a construct gets metrics and alarms.
 * @throws Failure `settings-conflict` if they are turned off, but another setting needs them
 */
export function isMonitored(
  props: MonitoringProps & SharedProps & Pick<LanekeeperProps, 'dashboard'>,
): boolean {
  const { monitoring, removalPolicy } = props;
  const neededBy = (['alarmTopic', 'dashboard'] as const).find((name) => props[name]);
  const message = `the prop "${neededBy}" has no effect with monitoring: false. Remove one of them`;
  if (neededBy && monitoring === false) throw fatal('settings-conflict', message);
  return monitoring ?? (removalPolicy !== RemovalPolicy.DESTROY || neededBy !== undefined);
}

/** Makes the synthesis say that a construct has no alarms, unless the user has asked for that. */
export function explainMissingAlarms(scope: Construct, { monitoring }: MonitoringProps): void {
  if (monitoring !== undefined) return;
  Annotations.of(scope).addInfo(
    'This construct has no alarms, because its removalPolicy is DESTROY. Set monitoring: true to get them, or false to hide this message.',
  );
}
