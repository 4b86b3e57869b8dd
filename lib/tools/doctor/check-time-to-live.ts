import { DescribeTimeToLiveCommand } from '@aws-sdk/client-dynamodb';
import { resolveTables } from '../../aws/settings.ts';
import { isBuiltInTable } from '../../core/ports/table.ts';
import { findTimeToLiveProblem } from '../../core/resources/table-rules.ts';
import { type DoctorContext, getTable } from './context.ts';
import {
  type DoctorReport,
  formatAwsCommand,
  type Resource,
  reportTableError,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** Checks that DynamoDB deletes expired rows. Jobs and messages are processed without that, so it only warns. */
export async function checkTimeToLive(context: DoctorContext): Promise<DoctorReport> {
  const names = Object.keys(resolveTables(context.settings)).filter(isBuiltInTable);
  const reports = await Promise.all(
    names.map((name) => checkTable(context, getTable(context, name)).catch(reportTableError)),
  );
  return { findings: reports.flatMap(({ findings }) => findings), checked: [] };
}

async function checkTable(context: DoctorContext, table: Resource): Promise<DoctorReport> {
  const response = await context.access(table, 'dynamodb:DescribeTimeToLive', () =>
    context.dynamo.send(new DescribeTimeToLiveCommand({ TableName: table.id })),
  );
  const { TimeToLiveStatus = '', AttributeName } = response.TimeToLiveDescription ?? {};
  const isOn = ['ENABLED', 'ENABLING'].includes(TimeToLiveStatus);
  const problem = findTimeToLiveProblem(isOn ? AttributeName : undefined);
  if (problem === undefined) return { findings: [], checked: [] };

  const command = formatAwsCommand('dynamodb update-time-to-live', {
    'table-name': table.id,
    'time-to-live-specification': { Enabled: true, AttributeName: 'ttl' },
  });
  const fix = isOn ? 'Disable that, wait an hour, and enable it on "ttl"' : 'Enable it';
  const failure = resourceFailure(table, 'time-to-live-off', `${problem}. ${fix}: ${command}`);
  return { findings: [toFinding('warning', failure)], checked: [] };
}
