import type { Observer } from '../ports/backend.ts';
import { checkSettingNames } from '../setting-names.ts';
import {
  addJobToCorrelation,
  getCorrelation,
  getCurrentBody,
  runWithCorrelation,
} from './correlation.ts';
import { type Level, telemetryFormats } from './formats.ts';
import { toLogEntry } from './log-lines.ts';

/** A Powertools Logger, or any other logger that writes JSON lines by level. */
export type Log = { readonly [L in Level]: (line: LogLine) => void };

/** A message with additional fields. */
export interface LogLine {
  readonly message: string;
  readonly [field: string]: unknown;
}

const maxBodyLength = 16_000;

/**
 * Logs every telemetry event with its correlation: routine ones at the level `debug`, and the others as `warn` or
 * `error`.
 *
 * No line contains a message's body or a job's input, unless `bodies` is set: it adds the first 16,000 characters of
 * each message that fails.
 *
 * @example
 * const log = new Logger({ serviceName: 'export', jsonReplacerFn: correlationReplacer });
 * export const handler = createHandler(exportJob, onAws({ observe: logObserver(log) }));
 */
export function logObserver(
  log: Log,
  settings: {
    /** Logs the bodies of messages that fail. @default false */
    readonly bodies?: boolean;
  } = {},
): Observer {
  checkSettingNames('logObserver', settings, { bodies: true });
  const observe: Observer = (event) => {
    if (event.kind === 'job-claimed') addJobToCorrelation(event);
    const body = settings.bodies && 'failure' in event ? getCurrentBody() : undefined;
    log[telemetryFormats[event.kind].level]({
      message: event.kind,
      ...getCorrelation(),
      ...(toLogEntry(event) ?? event),
      ...(body !== undefined && { body: body.slice(0, maxBodyLength) }),
    });
  };
  return Object.assign(observe, { instrument: runWithCorrelation });
}
