import { durations } from '../../core/resources/resources.ts';
import { formatDuration } from '../../core/time.ts';
import type { ClockReading } from './access-errors.ts';
import type { DoctorReport } from './finding.ts';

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
  return { findings: [{ level: 'error', code: 'clock-skewed', message }], checked: [] };
}

function reportHealthy(description: string): DoctorReport {
  return { findings: [], checked: [description] };
}
