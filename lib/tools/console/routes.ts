/*
 * The HTTP API that the web console's page calls. It has a route for each operation of lib/tools/operations:
 * - `GET /NAME?FIELD=VALUE` for a list or a view.
 * - `POST /previews/NAME` and `POST /actions/NAME` for an action, with its request as the JSON body.
 *
 * A source is what the console is connected to: either a deployment, or `lanekeeper dev`, the local development server.
 */

import { type Context, Hono } from 'hono';
import { fatal, isFailure } from '../../core/failures/failure.ts';
import { completeCommands } from '../operations/action.ts';
import { operations } from '../operations/declarations/index.ts';
import { formatError } from '../operations/format.ts';
import {
  type Action,
  type Call,
  describeOperation,
  type Operation,
  parseRequest,
  type Read,
} from '../operations/operation.ts';
import { readAnswer } from './answer.ts';
import { downloadFile } from './download.ts';
import { type ConsoleSource, describeSource } from './source.ts';

/** The body of the response to a request that has failed. */
export interface Refusal {
  readonly error: {
    readonly code: string;
    readonly message: string;
    /** False for an error such as a timeout of DynamoDB, after which an action may still have taken effect. */
    readonly isCertain: boolean;
  };
}

const call: Call = { caller: 'console' };

export function createApi(consoleSource: ConsoleSource): Hono {
  const api = new Hono();
  api.get('/source', async (c) =>
    c.json(await readAnswer(consoleSource, 'overview', () => describeSource(consoleSource))),
  );
  api.get('/dev/file', (c) => {
    const { kind, backend } = consoleSource.getSource();
    return kind === 'dev'
      ? downloadFile(c, backend.bucket, c.req.query('key') ?? '')
      : c.notFound();
  });
  // A preview changes nothing, so a read-only console refuses only the actions themselves.
  api.use('/actions/*', async (c, next) => {
    if (consoleSource.canWrite) return next();
    const message =
      'this web console is read-only. Start it again with --write, or make the change with the lanekeeper command in your terminal';
    return c.json(toRefusal(consoleSource, fatal('read-only', message)), 403);
  });
  for (const operation of operations as readonly (Read | Action)[]) {
    if (operation.kind === 'action') addActionRoutes(api, consoleSource, operation);
    else addReadRoute(api, consoleSource, operation);
  }
  // If a route throws, we still respond with the status 200, because browsers log an error status as an error of the
  // page. The page recognizes the failure by the `error` field in the body.
  return api.onError((error, c) => c.json(toRefusal(consoleSource, error)));
}

function addReadRoute(api: Hono, consoleSource: ConsoleSource, operation: Read): void {
  api.get(`/${operation.name}`, async (c) => {
    const input = parse(operation, c.req.query());
    return c.json(
      await readAnswer(consoleSource, operation.refresh, (source) =>
        operation.read(source, input, call),
      ),
    );
  });
}

function addActionRoutes(api: Hono, { getSource }: ConsoleSource, action: Action): void {
  const readInput = async (c: Context) => {
    const body: unknown = await c.req.json().catch(() => {
      throw fatal('request-invalid', 'the body of the request is not JSON');
    });
    return parse(action, body);
  };
  api.post(`/previews/${action.name}`, async (c) =>
    c.json<object>(await action.preview(getSource(), await readInput(c), call)),
  );
  api.post(`/actions/${action.name}`, async (c) =>
    c.json<object>(await action.apply(getSource(), await readInput(c), call)),
  );
}

/** @throws Failure `request-invalid` */
function parse(operation: Operation, request: unknown): unknown {
  return parseRequest(operation, request, (name, problem) => {
    const field = describeOperation(operation).fields.find((each) => each.name === name);
    return fatal('request-invalid', `"${field?.label ?? name}" ${problem}`);
  });
}

function toRefusal({ getSource, getLoadState }: ConsoleSource, error: Error): Refusal {
  if (!isFailure(error))
    return { error: { code: 'unexpected', message: formatError(error), isCertain: false } };
  // The message may suggest a terminal command, to which `completeCommands` adds options such as `--stack shop`. It
  // takes those options from the source, which doesn't exist until `lanekeeper dev` has loaded the project.
  const isStarting = getLoadState && getLoadState().loadedAt === undefined;
  const message = isStarting ? error.message : completeCommands(getSource(), error.message);
  return { error: { code: error.code, message, isCertain: error.action === 'give-up' } };
}
