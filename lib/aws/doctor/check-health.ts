import { GetItemCommand } from '@aws-sdk/client-dynamodb';
import { durations, tables } from '../../core/resources.ts';
import { canaryKey } from '../../core/table-keys.ts';
import { formatDuration } from '../../core/time.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import type { ClockReading } from './access-errors.ts';
import { type DoctorContext, getTable } from './context.ts';
import { type DoctorReport, type Finding, formatAge, reportTableError } from './finding.ts';

/** Checks the canary, a scheduled job that shows whether jobs and events get through. */
export function checkCanary(context: DoctorContext): Promise<DoctorReport> {
  const table = getTable(context, tables.messages);
  const Key = { pk: { S: canaryKey.pk }, sk: { S: canaryKey.sk } };
  const read = () => context.dynamo.send(new GetItemCommand({ TableName: table.id, Key }));
  return context
    .access(table, 'dynamodb:GetItem', read)
    .then(
      ({ Item = {} }) => evaluateCanary(Item['sentAt']?.N, Item['arrivedAt']?.N, systemClock.now()),
      reportTableError,
    );
}

/** The times are those of the oldest canary that has not arrived, or else of the last one that has. */
export function evaluateCanary(
  sentAt: string | undefined,
  arrivedAt: string | undefined,
  now: number,
): DoctorReport {
  if (sentAt === undefined) {
    const message =
      'no canary was ever sent. Unless the stack is new, check the log of the canary function';
    return reportProblem('warning', 'canary-never-sent', message);
  }
  const age = now - Number(arrivedAt ?? sentAt);
  const isOverdue = age >= durations.canaryOverdue;
  if (arrivedAt === undefined) {
    if (!isOverdue) return reportHealthy(`a canary was sent ${formatAge(age)} and is on its way`);
    const message = `a canary was sent ${formatAge(age)} and none has arrived since, so jobs or their events don't get through. Check the other findings, then the logs of the relay and the canary`;
    return reportProblem('error', 'canary-overdue', message);
  }
  if (isOverdue) {
    const message = `the last canary arrived ${formatAge(age)}, but one is due every ${formatDuration(durations.canaryInterval)}. Check the schedule and the log of the canary function`;
    return reportProblem('error', 'canary-stopped', message);
  }
  const latency = Number(arrivedAt) - Number(sentAt);
  return reportHealthy(`the last canary arrived ${formatAge(age)}, after ${latency} ms`);
}

/** Checks that the skew between this machine's clock and AWS's is within the limit that leases allow for. */
export function checkClock(readings: readonly ClockReading[]): DoctorReport {
  if (readings.length === 0)
    return reportHealthy("this machine's clock: skipped, because no response had a Date header");
  // Each reading gives a lower bound for the skew. The header is rounded down to a second, so it can be 1 s early.
  const ahead = Math.max(...readings.map(({ sentAt, serverTime }) => sentAt - serverTime - 1_000));
  const behind = Math.max(...readings.map(({ receivedAt, serverTime }) => serverTime - receivedAt));
  const skew = Math.max(ahead, behind);
  const limit = formatDuration(durations.clockSkew);
  if (skew <= durations.clockSkew)
    return reportHealthy(`this machine's clock: within ${limit} of that of AWS`);
  const direction = ahead >= behind ? 'ahead of' : 'behind';
  const message = `this machine's clock is at least ${(skew / 1_000).toFixed(1)} s ${direction} that of AWS, but the limit is ${limit}. Synchronize it with NTP`;
  return reportProblem('error', 'clock-skewed', message);
}

function reportHealthy(description: string): DoctorReport {
  return { findings: [], checked: [description] };
}

function reportProblem(level: Finding['level'], code: string, message: string): DoctorReport {
  return { findings: [{ level, code, message }], checked: [] };
}
