import { Logger } from '@aws-lambda-powertools/logger';
import { injectLambdaContext } from '@aws-lambda-powertools/logger/middleware';
import { Metrics } from '@aws-lambda-powertools/metrics';
import middy from '@middy/core';
import type { Backend, Handler } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { tracingObserver } from 'lanekeeper/opentelemetry';
import {
  combineObservers,
  correlationReplacer,
  logObserver,
  metricsObserver,
} from 'lanekeeper/telemetry';

/** Connects a handler to AWS, with logs and metrics from Powertools and spans from OpenTelemetry. */
export function createLambda<Event, Response>(
  serviceName: string,
  createHandler: (backend: Backend, log: Logger) => Handler<Event, Response>,
): Handler<Event, Response> {
  const log = new Logger({ serviceName, jsonReplacerFn: correlationReplacer });
  const metrics = new Metrics({ serviceName, namespace: 'lanekeeper-export' });
  const observe = combineObservers(tracingObserver(), logObserver(log), metricsObserver(metrics));
  const handler = createHandler(onAws({ observe }), log);
  const wrapped = middy<Event, Response>(handler);
  // Events contain user data, so they aren't logged even if POWERTOOLS_LOGGER_LOG_EVENT is set.
  wrapped.use(injectLambdaContext(log, { logEvent: false }));
  return async (event, context) => wrapped(event, context);
}
