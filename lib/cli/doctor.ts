import { runDoctor } from '../aws/doctor/doctor.ts';
import {
  countFindings,
  type DoctorReport,
  formatReportAsJsonLines,
} from '../aws/doctor/finding.ts';
import { type DoctorSettings, resolveTargets } from '../aws/settings.ts';
import { isFailure } from '../core/failure.ts';
import { targets } from '../core/resources.ts';
import { formatError } from '../operations/format.ts';
import { callDatabase } from '../operations/postgres.ts';
import { type DatabaseFacts, listDatabaseFindings } from '../operations/postgres-health.ts';
import { defineCommand, type Shell } from './command.ts';
import { configureSdk, deploymentOptions, readStack } from './deployment.ts';
import { databaseOptions, loadPostgres } from './postgres.ts';

export const doctor = defineCommand({
  options: { config: databaseOptions.config, ...deploymentOptions },
  notes: `Without --stack, it checks the resources in LANEKEEPER_TABLES, _BUCKET, _TARGETS and _MAPPINGS.
If the deployment has a relay for PostgreSQL, it also checks the database to which the config connects on this machine.
The exit code is 0 if it finds no error, 1 if it finds one, and 2 for wrong usage.`,
  async run(shell, options) {
    const { stack, endpoint } = options;
    await configureSdk(shell.env, options);
    const settings: DoctorSettings = {
      ...(endpoint === undefined ? {} : { endpoint }),
      ...(stack === undefined ? {} : await readStack(shell, stack, endpoint)),
      checkJobs: true,
    };
    const reports = [await runDoctor(settings)];
    if (options.config !== undefined || hasPostgres(settings))
      reports.push(await checkDatabase(shell, options.config));
    const report = {
      findings: reports.flatMap(({ findings }) => findings),
      checked: reports.flatMap(({ checked }) => checked),
    };
    const lines = options.json ? formatReportAsJsonLines(report) : formatReport(report);
    for (const line of lines) shell.print(line);
    return countFindings('error', report.findings) === 0 ? 'succeeded' : 'failed';
  },
});

function hasPostgres(settings: DoctorSettings): boolean {
  try {
    return targets.postgres in resolveTargets(settings);
  } catch {
    // `runDoctor` has reported a variable that can't be read.
    return false;
  }
}

/** An operator's machine often can't reach the database, so that is only a warning. A wrong schema stops the relay too. */
async function checkDatabase(shell: Shell, config: string | undefined): Promise<DoctorReport> {
  try {
    const postgres = await loadPostgres(shell, config);
    const facts = await callDatabase<DatabaseFacts>(postgres['~database'], 'inspect');
    const checked = [
      `the schema, outbox, transactions and slots of the database "${facts.database}"`,
    ];
    return { findings: listDatabaseFindings(facts), checked };
  } catch (error) {
    const isSchemaWrong = isFailure(error) && error.code === 'postgres-schema-missing';
    const message = `the database was not read: ${formatError(error)}`;
    const level = isSchemaWrong ? 'error' : 'warning';
    return { findings: [{ level, code: 'postgres-unread', message }], checked: [] };
  }
}

function formatReport({ findings, checked }: DoctorReport): readonly string[] {
  return [
    ...findings.map(({ level, code, message }) => `${level.padEnd(7)}  ${code}: ${message}`),
    ...checked.map((subject) => `checked  ${subject}`),
    `errors: ${countFindings('error', findings)}, warnings: ${countFindings('warning', findings)}`,
  ];
}
