/*
 * Helpers for lanekeeper's clients of the AWS SDK: their common configuration, middleware that limits parallel calls or
 * blocks calls from a finished invocation, and the error for an SDK package that is not installed.
 */

import { type Failure, fatal } from '../core/failures/failure.ts';
import { ensureScopeOpen, type InvocationScope } from '../core/ports/invocation-scope.ts';
import { RequestPool } from '../core/request-pool.ts';
import { toFields } from '../core/values/fields.ts';
import { HttpHandler } from './http-handler.ts';
import { usesProxy } from './proxy.ts';
import { chooseSqsHost } from './sqs/sqs-client.ts';

/** Overrides for the endpoint and region that the SDK finds in the environment, and for the limit on parallel calls. */
export interface Connection {
  readonly endpoint?: string;
  readonly region?: string;
  readonly maxSockets?: number;
}

export interface ClientConfig extends Connection {
  readonly maxSockets: number;
  readonly maxAttempts: number;
  readonly requestHandler: HttpHandler;
}

/** Creates the configuration that every SDK client of lanekeeper uses. */
export function createClientConfig(
  { endpoint, region, maxSockets = 50 }: Connection = {},
  requestHandler: HttpHandler = new HttpHandler(),
): ClientConfig {
  return {
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(region === undefined ? {} : { region }),
    ...chooseSqsHost(),
    maxSockets,
    maxAttempts: 3,
    requestHandler,
    // The SDK uses `clientConfig` when it fetches the credentials of an SSO profile, which must use the proxy too.
    ...(usesProxy() && { clientConfig: { requestHandler } }),
  };
}

/** The object that the SDK shares between all the middleware of one call. */
interface CallContext {
  readonly commandName?: string;
  /** The call's *scope*: its invocation, or a part of one, such as a job's attempt. `bindToInvocation` sets it. */
  lanekeeperScope?: InvocationScope;
}

type Middleware = <Input, Output>(
  next: (input: Input) => Promise<Output>,
  context: CallContext,
) => (input: Input) => Promise<Output>;

/** A client or a command of the SDK. */
export interface HasMiddleware {
  readonly middlewareStack: {
    add(middleware: Middleware, options: { step: 'initialize'; priority: 'high' | 'low' }): void;
    add(
      middleware: Middleware,
      options: { step: 'finalizeRequest'; priority: 'high' | 'low' },
    ): void;
  };
}

/**
 * Limits a client to `maxSockets` calls at a time. Further calls wait before they are signed, so that their signatures
 * can't expire during the wait.
 *
 * A download stops counting towards the limit as soon as its response begins. Otherwise, jobs that read one S3 object
 * while they write another could use up the limit with their downloads, and then wait forever to upload.
 */
export function withPool<Client extends HasMiddleware>(
  client: Client,
  { maxSockets }: Pick<ClientConfig, 'maxSockets'>,
): Client {
  // The pool groups waiting calls by their scope, or by their operation if they have no scope. The groups take turns,
  // so that a burst of calls from one group can't hold up all other calls.
  const pool = new RequestPool(maxSockets);
  client.middlewareStack.add(
    (next, context) => (input) =>
      pool.run(context.lanekeeperScope ?? context.commandName, () => next(input)),
    { step: 'initialize', priority: 'low' },
  );
  return client;
}

/**
 * Prevents a command from being sent after its invocation has ended, which can happen when Lambda thaws a frozen
 * process. The `scope` says whether the invocation is still active. If it isn't, sending the command throws the Failure
 * `invocation-over`, which the SDK does not retry.
 */
export function bindToInvocation<Command extends HasMiddleware>(
  command: Command,
  scope: InvocationScope | undefined,
): Command {
  if (scope === undefined) return command;
  command.middlewareStack.add(
    (next, context) => (input) => {
      context.lanekeeperScope = scope;
      return next(input);
    },
    { step: 'initialize', priority: 'high' },
  );
  return wrapEachRequest(command, (next) => async (input) => {
    ensureScopeOpen(scope);
    return next(input);
  });
}

/**
 * Adds middleware that runs just before each HTTP request of a command, including the SDK's retries. It runs after the
 * request is signed, because signing may wait for credentials, and a check made before that wait could be out of date.
 */
export function wrapEachRequest<Command extends HasMiddleware>(
  command: Command,
  middleware: Middleware,
): Command {
  command.middlewareStack.add(middleware, { step: 'finalizeRequest', priority: 'low' });
  return command;
}

/**
 * Rethrows the error from importing an optional peer dependency. If the package is missing, it says what to install.
 *
 * @param names - the packages to install
 * @throws Failure `package-missing`, or the unchanged `cause` if the import has failed for another reason
 */
export function explainImportError(cause: unknown, names: readonly string[]): never {
  const { code, message } = toFields(cause);
  // In a bundle that Vite has built, the error has no code, so we also look at its message.
  const isMissing =
    String(code).endsWith('MODULE_NOT_FOUND') || String(message).startsWith('Could not resolve "');
  throw isMissing && names.length > 0 ? missingPackageFailure(names, cause) : cause;
}

export function missingPackageFailure(names: readonly string[], cause?: unknown): Failure {
  const message = `a client of the AWS SDK is not installed. Run: npm install ${names.join(' ')}`;
  return fatal('package-missing', message, { facts: { packages: names }, cause });
}
