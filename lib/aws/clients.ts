import { type Failure, fatal } from '../core/failures/failure.ts';
import { ensureScopeOpen, type InvocationScope } from '../core/ports/invocation-scope.ts';
import { toFields } from '../core/values/fields.ts';
import { HttpHandler } from './http-handler.ts';
import { usesProxy } from './proxy.ts';
import { RequestPool } from './request-pool.ts';
import { chooseSqsHost } from './sqs/sqs-client.ts';

/** Overrides for the endpoint and region that the SDK finds in the environment, and for the size of a client's pool. */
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
    // The SDK passes this on to the client that gets the credentials of an SSO profile.
    ...(usesProxy() && { clientConfig: { requestHandler } }),
  };
}

/** The SDK passes one such object to all middleware of a call. */
interface CallContext {
  readonly commandName?: string;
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
 * Lets a client make `maxSockets` calls at a time. The others wait before they are signed, so no signature expires.
 * The calls of one invocation share a line of the pool. Calls that belong to no invocation have one line per operation.
 *
 * A download leaves the pool when its response begins. Otherwise, jobs that read one object while they write another
 * could take all sockets with their downloads, and then wait for ever to upload.
 */
export function withPool<Client extends HasMiddleware>(
  client: Client,
  { maxSockets }: Pick<ClientConfig, 'maxSockets'>,
): Client {
  const pool = new RequestPool(maxSockets);
  client.middlewareStack.add(
    (next, context) => (input) =>
      pool.run(context.lanekeeperScope ?? context.commandName, () => next(input)),
    { step: 'initialize', priority: 'low' },
  );
  return client;
}

/**
 * Prevents a command from being sent after its invocation has ended, for example when Lambda thaws a frozen process.
 * Sending it then throws the Failure `invocation-over`, which the SDK does not retry.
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

/** Adds middleware inside the SDK's retry loop and after the signing, which may wait for credentials. */
export function wrapEachRequest<Command extends HasMiddleware>(
  command: Command,
  middleware: Middleware,
): Command {
  command.middlewareStack.add(middleware, { step: 'finalizeRequest', priority: 'low' });
  return command;
}

/**
 * Explains why the import of an optional peer dependency has failed.
 *
 * @param names - the packages to install
 * @throws Failure `package-missing`, or `cause` if that is another error
 */
export function explainImportError(cause: unknown, names: readonly string[]): never {
  const { code, message } = toFields(cause);
  // In a bundle of Vite, the error has no code.
  const isMissing =
    String(code).endsWith('MODULE_NOT_FOUND') || String(message).startsWith('Could not resolve "');
  throw isMissing && names.length > 0 ? missingPackageFailure(names, cause) : cause;
}

export function missingPackageFailure(names: readonly string[], cause?: unknown): Failure {
  const message = `a client of the AWS SDK is not installed. Run: npm install ${names.join(' ')}`;
  return fatal('package-missing', message, { facts: { packages: names }, cause });
}
