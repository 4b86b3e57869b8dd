import { jsonLinesObserver } from '../../lib/core/telemetry/log-lines.ts';

/** Returns an observer that keeps the lines which a function prints by default. */
export function recordDefaultLog() {
  const lines: Record<string, unknown>[] = [];
  return { lines, observe: jsonLinesObserver((line) => lines.push(JSON.parse(line))) };
}
