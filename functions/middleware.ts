// What the shop's functions share: middy, logs and metrics from Powertools, and spans from OpenTelemetry.
import { Logger } from '@aws-lambda-powertools/logger';
import { injectLambdaContext } from '@aws-lambda-powertools/logger/middleware';
import { Metrics } from '@aws-lambda-powertools/metrics';
import middy from '@middy/core';
import type { Definition, Handler } from 'lanekeeper';
import { createHandler, onAws } from 'lanekeeper/aws';
import { tracingObserver } from 'lanekeeper/opentelemetry';
import {
  combineObservers,
  correlationReplacer,
  logObserver,
  metricsObserver,
} from 'lanekeeper/telemetry';

export const log = new Logger({ serviceName: 'shop', jsonReplacerFn: correlationReplacer });
const metrics = new Metrics({ serviceName: 'shop', namespace: 'lanekeeper-shop' });

const observe = combineObservers(tracingObserver(), logObserver(log), metricsObserver(metrics));

// `lanekeeper dev` prints each result itself, and the lines of JSON would bury them.
export const aws = onAws(process.env['LANEKEEPER_DEV'] ? {} : { observe });

/** The config's `wrap`. The generated entry of each job and consumer calls it. */
export default function wrap(definition: Definition) {
  return addMiddleware(createHandler(definition, aws));
}

/**
 * By default, this turns off middy's own timeout. lanekeeper's handlers already stop before the Lambda function times
 * out, and `startLocal` would wait for middy's timer in real time when a test's code hangs.
 */
export function addMiddleware<Event, Response>(
  handler: Handler<Event, Response>,
  { timeoutEarlyInMillis = 0 } = {},
): Handler<Event, Response> {
  // Events contain user data, so they aren't logged even if POWERTOOLS_LOGGER_LOG_EVENT is set.
  return middy<Event, Response>(handler, { timeoutEarlyInMillis }).use(
    injectLambdaContext(log, { logEvent: false }),
  );
}
