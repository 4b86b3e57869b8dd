import { runDoctor } from '../aws/doctor/doctor.ts';
import {
  countFindings,
  type DoctorReport,
  formatReportAsJsonLines,
} from '../aws/doctor/finding.ts';
import { defineCommand } from './command.ts';
import { configureSdk, deploymentOptions, readStack } from './deployment.ts';

export const doctor = defineCommand({
  options: deploymentOptions,
  notes: `Without --stack, it checks the resources in LANEKEEPER_TABLES, _BUCKET, _TARGETS and _MAPPINGS.
The exit code is 0 if it finds no error, 1 if it finds one, and 2 for wrong usage.`,
  async run(shell, options) {
    const { stack, endpoint } = options;
    await configureSdk(shell.env, options);
    const report = await runDoctor({
      ...(endpoint === undefined ? {} : { endpoint }),
      ...(stack === undefined ? {} : await readStack(shell, stack, endpoint)),
      checkJobs: true,
    });
    const lines = options.json ? formatReportAsJsonLines(report) : formatReport(report);
    for (const line of lines) shell.print(line);
    return countFindings('error', report.findings) === 0 ? 'succeeded' : 'failed';
  },
});

function formatReport({ findings, checked }: DoctorReport): readonly string[] {
  return [
    ...findings.map(({ level, code, message }) => `${level.padEnd(7)}  ${code}: ${message}`),
    ...checked.map((subject) => `checked  ${subject}`),
    `errors: ${countFindings('error', findings)}, warnings: ${countFindings('warning', findings)}`,
  ];
}
