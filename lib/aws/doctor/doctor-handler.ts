import { systemClock } from '../../invocation/system-clock.ts';
import { importOptional } from '../clients.ts';
import { writeMetric } from '../embedded-metrics.ts';
import type { Emulator } from '../emulator/emulators.ts';
import type { MonitoringSettings } from '../settings.ts';
import { runDoctor } from './doctor.ts';
import { type Finding, formatReportAsJsonLines } from './finding.ts';

/** The payload of the rule that starts the doctor. */
export interface DoctorEvent {
  /** @default only the settings of the resources are checked */
  readonly monitoring?: MonitoringSettings | undefined;
  readonly emulator?: Emulator | undefined;
}

/** Creates the Lambda handler that runs the doctor, logs its findings and turns them into the metrics of alarms. */
export function doctorHandler(): (event?: DoctorEvent) => Promise<void> {
  return async ({ monitoring, emulator } = {}) => {
    const report = await runDoctor({ monitoring, emulator });
    for (const line of formatReportAsJsonLines(report)) process.stdout.write(`${line}\n`);
    for (const finding of report.findings) writeFindingMetric(finding);

    if (monitoring === undefined) return;
    const { resetAlarmsWithNewCauses } = await importOptional(
      '@aws-sdk/client-cloudwatch',
      () => import('./reset-alarms.ts'),
    );
    await resetAlarmsWithNewCauses(monitoring, systemClock.now());
  };
}

function writeFindingMetric({ level, code, source }: Finding): void {
  const now = systemClock.now();
  // The last is only a warning, because a new stack has it too. But no other alarm notices a canary that never starts.
  if (level === 'error' || code === 'canary-never-sent')
    writeMetric({ name: 'doctor-finding', value: 1, source: code }, now);
  else if (source !== undefined) writeMetric({ name: code, value: 1, source }, now);
}
