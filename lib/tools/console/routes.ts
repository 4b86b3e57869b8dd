/*
 * The HTTP API that the web console's page calls. Each route only validates its request and calls one function, usually
 * from lib/tools/operations, which the command line uses too.
 *
 * A source is what the console is connected to: either a deployment, or `lanekeeper dev`, the local development server.
 */

import { type Context, Hono, type TypedResponse } from 'hono';
import { fatal, isFailure } from '../../core/failures/failure.ts';
import { type Duration, hours } from '../../core/time.ts';
import { completeCommands } from '../operations/action.ts';
import { readEvents } from '../operations/events.ts';
import { readFailures } from '../operations/failures.ts';
import { formatError } from '../operations/format.ts';
import { readGroup, readGroups } from '../operations/groups-and-limits/groups.ts';
import { readLimits } from '../operations/groups-and-limits/limits.ts';
import { applyJobAction } from '../operations/jobs/actions/actions.ts';
import { applyBulkAction, previewBulkAction } from '../operations/jobs/actions/bulk.ts';
import { previewJobAction } from '../operations/jobs/actions/preview.ts';
import { readJobData } from '../operations/jobs/data.ts';
import { readJob } from '../operations/jobs/details.ts';
import { readJobs } from '../operations/jobs/list.ts';
import { search } from '../operations/jobs/search.ts';
import { readOverview } from '../operations/overview.ts';
import { readPostgres } from '../operations/postgres.ts';
import { applyQueueAction, previewQueueAction } from '../operations/queues/actions.ts';
import { listDeadLetters } from '../operations/queues/dead-letters.ts';
import { listFailingMessages, readMessageError } from '../operations/queues/failing-messages.ts';
import { readQueue, readQueues } from '../operations/queues/queues.ts';
import { sendMessage } from '../operations/queues/send.ts';
import { readSchedules } from '../operations/schedules.ts';
import type { Source } from '../operations/source.ts';
import { intervals, readAnswer } from './answer.ts';
import { downloadFile } from './download.ts';
import { listTableRows, listWaitingMessages, type Memory } from './memory.ts';
import * as schemas from './schemas.ts';
import { validate } from './schemas.ts';
import { type ConsoleSource, describeSource } from './source.ts';

/** The type for Hono's client. Any route can also return a {@link Refusal}. */
export type ConsoleApi = ReturnType<typeof createApi>;

/** The body of the response to a request that has failed. */
export interface Refusal {
  readonly error: { readonly code: string; readonly message: string };
}

export function createApi(consoleSource: ConsoleSource) {
  return (
    new Hono()
      .route('/', createReadRoutes(consoleSource))
      .route('/', createQueueRoutes(consoleSource))
      .route('/', createMemoryRoutes(consoleSource))
      .route('/dev', createDevRoutes(consoleSource))
      .route('/previews', createPreviewRoutes(consoleSource))
      .route('/actions', createActionRoutes(consoleSource))
      // If a route throws, we still respond with the status 200, because browsers log an error status as an error of
      // the page. The page recognizes the failure by the `error` field in the body.
      .onError((error, c) => c.json(toRefusal(consoleSource, error)))
  );
}

function createReadRoutes(consoleSource: ConsoleSource) {
  const { overview, list, detail } = intervals;
  const answer = createAnswerer(consoleSource);
  return (
    new Hono()
      .get('/source', (c) => answer(c, overview, () => describeSource(consoleSource)))
      .get('/overview', (c) => answer(c, overview, (source) => readOverview(source)))
      .get('/jobs', validate('query', schemas.jobsQuery), (c) =>
        answer(c, list, (source) => readJobs(source, c.req.valid('query'))),
      )
      .get('/failures', validate('query', schemas.failuresQuery), (c) => {
        const { name, hours: period = 24, hasMessages } = c.req.valid('query');
        return answer(c, undefined, (source) => {
          const since = Math.max(0, source.backend.clock.now() - hours(period));
          return readFailures(source, { name, since, hasMessages: hasMessages === 'true' });
        });
      })
      .get('/search', validate('query', schemas.searchQuery), (c) =>
        answer(c, list, (source) => search(source, c.req.valid('query').text)),
      )
      .get('/job', validate('query', schemas.jobQuery), (c) => {
        const { id, countsAllChildren } = c.req.valid('query');
        const options = { countsAllChildren: countsAllChildren === 'true' };
        return answer(c, detail, (source) => readJob(source, id, options));
      })
      // For a deployment, only this route, /message-error, /dead-letters and /failures with `hasMessages` may return
      // personal data.
      .get('/job/data', validate('query', schemas.jobQuery), (c) =>
        answer(c, detail, (source) => readJobData(source, c.req.valid('query').id)),
      )
      .get('/groups', (c) => answer(c, list, (source) => readGroups(source)))
      .get('/group', validate('query', schemas.groupQuery), (c) =>
        answer(c, detail, (source) => readGroup(source, c.req.valid('query'))),
      )
      .get('/limits', validate('query', schemas.limitsQuery), (c) =>
        answer(c, list, (source) => readLimits(source, c.req.valid('query'))),
      )
  );
}

function createQueueRoutes(consoleSource: ConsoleSource) {
  const { list } = intervals;
  const answer = createAnswerer(consoleSource);
  return (
    new Hono()
      .get('/queues', (c) => answer(c, list, readQueues))
      .get('/queue', validate('query', schemas.queueQuery), (c) =>
        answer(c, list, (source) => readQueue(source, c.req.valid('query').name)),
      )
      .get('/failing-messages', validate('query', schemas.nameQuery), (c) =>
        answer(c, list, (source) => listFailingMessages(source, c.req.valid('query'))),
      )
      .get('/message-error', validate('query', schemas.messageQuery), (c) =>
        answer(c, intervals.detail, (source) => readMessageError(source, c.req.valid('query'))),
      )
      // This is a POST because it has a side effect: while we list dead letters, SQS hides them from other readers.
      .post('/dead-letters', validate('json', schemas.deadLettersRequest), (c) =>
        reply(c, listDeadLetters(consoleSource.getSource(), c.req.valid('json').queue)),
      )
      .get('/schedules', (c) => answer(c, list, readSchedules))
      .get('/events', (c) => answer(c, list, (source) => readEvents(source)))
      .get('/postgres', (c) => answer(c, list, readPostgres))
  );
}

/** Creates the routes that show the contents of the queues and tables that `lanekeeper dev` simulates in memory. */
function createMemoryRoutes(consoleSource: ConsoleSource) {
  const answer = createAnswerer(consoleSource);
  function getMemory(): Memory {
    if (consoleSource.memory !== undefined) return consoleSource.memory;
    throw fatal(
      'request-invalid',
      'the console can show this data only for the in-memory queues and tables of lanekeeper dev. Start "lanekeeper dev" without --endpoint, and open its console',
    );
  }
  return new Hono()
    .get('/messages', (c) =>
      answer(c, intervals.list, ({ backend }) =>
        listWaitingMessages(getMemory(), backend.clock.now()),
      ),
    )
    .get('/tables', (c) => answer(c, intervals.list, () => listTableRows(getMemory())));
}

/** Creates the routes that exist only in `lanekeeper dev`. For a deployment they return 404, even with `--write`. */
function createDevRoutes(consoleSource: ConsoleSource) {
  return new Hono()
    .use(async (c, next) => (consoleSource.getSource().kind === 'dev' ? next() : c.notFound()))
    .post('/message', validate('json', schemas.newMessage), (c) =>
      reply(c, sendMessage(consoleSource.getSource(), c.req.valid('json'))),
    )
    .get('/file', validate('query', schemas.fileQuery), (c) =>
      downloadFile(c, consoleSource.getSource().backend.bucket, c.req.valid('query').key),
    );
}

/**
 * Creates the routes that say what an action would do, and which terminal command does the same. A preview changes
 * nothing, so these routes also work in a read-only console.
 */
function createPreviewRoutes(consoleSource: ConsoleSource) {
  return new Hono()
    .post('/job', validate('json', schemas.jobAction), (c) =>
      reply(c, previewJobAction(consoleSource.getSource(), c.req.valid('json'))),
    )
    .post('/jobs', validate('json', schemas.bulkSelection), (c) =>
      reply(c, previewBulkAction(consoleSource.getSource(), c.req.valid('json'))),
    )
    .post('/queue', validate('json', schemas.queueAction), (c) =>
      reply(c, previewQueueAction(consoleSource.getSource(), c.req.valid('json'))),
    );
}

/** Creates the routes that change jobs and queues. A read-only console denies access to them with the status 403. */
function createActionRoutes(consoleSource: ConsoleSource) {
  return new Hono()
    .use(async (c, next) => {
      if (consoleSource.canWrite) return next();
      const message =
        'this web console is read-only. Start it again with --write, or make the change with the lanekeeper command in your terminal';
      return c.json(toRefusal(consoleSource, fatal('read-only', message)), 403);
    })
    .post('/job', validate('json', schemas.jobAction), (c) =>
      reply(c, applyJobAction(consoleSource.getSource(), c.req.valid('json'))),
    )
    .post('/jobs', validate('json', schemas.bulkAction), (c) =>
      reply(c, applyBulkAction(consoleSource.getSource(), c.req.valid('json'))),
    )
    .post('/queue', validate('json', schemas.queueAction), (c) =>
      reply(c, applyQueueAction(consoleSource.getSource(), c.req.valid('json'))),
    );
}

/**
 * Returns the function `answer`, which calls `read` and responds with the data. The response also tells the page when
 * to poll again.
 *
 * Reading DynamoDB costs money, so the page waits for `interval`, or longer if the read has used many read units. If
 * `interval` is `undefined`, the page doesn't poll. Data in memory is free to read, so there `interval` is ignored.
 */
function createAnswerer(consoleSource: ConsoleSource) {
  return <Data>(
    c: Context,
    interval: Duration | undefined,
    read: (source: Source) => Data | Promise<Data>,
  ) => reply(c, readAnswer(consoleSource, interval, read));
}

/**
 * Responds with `body` as JSON. The casts make the page see the response as the type `Body`. Hono would otherwise
 * derive a serialized type from it, field by field, which is unnecessary because our bodies are already plain JSON.
 */
async function reply<Body>(c: Context, body: Promise<Body>) {
  const response: Response = c.json((await body) as object);
  return response as Response & TypedResponse<Body, 200, 'json'>;
}

function toRefusal({ getSource, getLoadState }: ConsoleSource, error: Error): Refusal {
  if (!isFailure(error)) return { error: { code: 'unexpected', message: formatError(error) } };
  // The message may suggest a terminal command, to which `completeCommands` adds options such as `--stack shop`. It
  // takes those options from the source, which doesn't exist until `lanekeeper dev` has loaded the project.
  const isStarting = getLoadState && getLoadState().loadedAt === undefined;
  const message = isStarting ? error.message : completeCommands(getSource(), error.message);
  return { error: { code: error.code, message } };
}
